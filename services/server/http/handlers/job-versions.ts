import { parseUnsigned, queryBool } from "#core/api";
import { err, ok, type Result } from "#core/base";
import { Job } from "#core/model";
import { type Store, watchKey } from "#core/store";
import { encodeJson, encodeValue } from "#core/wire";
import { encodeList } from "../json-list.ts";
import { answer, type Found } from "../read.ts";
import type { HttpPorts } from "../ports.ts";
import type { ApiRequest } from "../request.ts";
import { withFlags } from "./handler.ts";

interface DiffOptions {
  readonly withDiffs: boolean;
  /**
   * The version (or its tag) with which all others are compared. By default, each version is compared with the one
   * before it.
   */
  readonly base: number | string | undefined;
}

export const versions = withFlags(diffOptionsOf, (request, ports, diffOptions) =>
  answer(
    {
      watch: [watchKey.row("job_versions", request.params["id"] ?? "", request.namespace)],
      find: (store) => findVersions(store, request, ports, diffOptions),
    },
    request,
    ports,
  ),
);

function diffOptionsOf(request: ApiRequest): Result<DiffOptions> {
  const withDiffs = queryBool(request.query, "diffs");
  if (!withDiffs.ok) return withDiffs;
  const tag = request.query("diff_tag") ?? "";
  if (tag !== "") return ok({ withDiffs: withDiffs.value, base: tag });
  const text = request.query("diff_version") ?? "";
  if (text === "") return ok({ withDiffs: withDiffs.value, base: undefined });
  const base = parseUnsigned(text);
  if (base !== undefined) return ok({ withDiffs: withDiffs.value, base });
  const message = `Failed to parse value of "diff_version" (${text}) as a uint64: strconv.ParseUint: parsing ${JSON.stringify(text)}: invalid syntax`;
  return err("invalid", message, { field: "diff_version" });
}

function findVersions(store: Store, request: ApiRequest, ports: HttpPorts, diffOptions: DiffOptions): Result<Found> {
  const found = store.versionsOf(request.namespace, request.params["id"] ?? "");
  // Use the highest index of all versions, because an older version also changes when it is tagged.
  const index = Math.max(0, ...found.map((job) => job.modifyIndex)) || store.tableIndex("job_versions");
  if (found.length === 0) return ok({ index, json: undefined, missing: "job versions not found" });
  const pairs = diffOptions.withDiffs ? pairsOf(found, diffOptions.base) : ok([]);
  if (!pairs.ok) return pairs;
  const { knownLeader, lastContactMs } = ports.state.contact();
  const meta = encodeValue({
    Index: index,
    KnownLeader: knownLeader,
    LastContact: lastContactMs * 1_000_000,
    NextToken: "",
  });
  const text = async (): Promise<Result<string>> => {
    const diffs = pairs.value.length === 0 ? ok("null") : await ports.jobs.compare(pairs.value);
    if (!diffs.ok) return diffs;
    const options = {
      encode: (job: Job) => encodeJson(Job, job),
      yieldQueue: ports.yieldQueue,
      memory: request.memory,
    };
    const list = await encodeList(found, options);
    return list.ok ? ok(`{"Diffs":${diffs.value},"Versions":[${list.value.items.join(",")}],${meta.slice(1)}`) : list;
  };
  return ok({ index, json: text });
}

/** Returns the versions to compare, newest first. */
function pairsOf(
  versionsFound: readonly Job[],
  base: number | string | undefined,
): Result<readonly (readonly [old: Job | null, current: Job])[]> {
  if (base === undefined)
    return ok(versionsFound.slice(0, -1).map((job, at) => [versionsFound[at + 1] ?? null, job] as const));
  const compared = versionsFound.find((job) => job.version === base || job.versionTag?.name === base);
  if (!compared && typeof base === "string")
    return err("invalid", `tag ${JSON.stringify(base)} not found`, { field: "diff_tag" });
  if (!compared) return err("invalid", `version ${base} not found`, { field: "diff_version" });
  return ok(versionsFound.map((job) => [compared, job] as const));
}
