import { createHash } from "node:crypto";
import { err, type Result } from "#core/base";
import { type QuotaAmounts, QuotaLimit, QuotaResources, QuotaSpec } from "#core/model";
import { empty, type Struct } from "#core/schema";
import { QUOTA_AMOUNT_MAX } from "#core/store";
import { encodeBinary } from "#core/wire";
import type { StatePorts } from "./launch.ts";

const NAME = /^[a-zA-Z0-9-]{1,128}$/;
const DEVICE_NAME = /^[^/]{1,64}(\/[^/]{1,64}){0,2}$/;
const DESCRIPTION_MAX = 256;
/** The maximum number of regions in a quota, of node pools in a region, and of devices in either. */
const ENTRIES_MAX = 32;

/** Creates, changes and deletes quotas. */
export class Quotas {
  readonly #propose: StatePorts["propose"];
  readonly #region: string;

  constructor(propose: StatePorts["propose"], region: string) {
    this.#propose = propose;
    this.#region = region;
  }

  async put(sent: QuotaSpec): Promise<Result<{ readonly index: number }>> {
    const problems = [...specProblems(sent)];
    if (problems.length > 0)
      return err("bad_request", `Invalid quota ${JSON.stringify(sent.name)}: ${problems.join("; ")}`, {
        hint: "`drover quota init` writes an example",
      });
    const limits = (sent.limits ?? []).map((limit) => hashed(QuotaLimit, withStorage(limit)));
    const spec = hashed(QuotaSpec, { ...sent, limits, createIndex: 0, modifyIndex: 0 });
    return this.#propose({ name: "quotaPut", payload: { spec, region: this.#region } });
  }

  delete(name: string): Promise<Result<{ readonly index: number }>> {
    return this.#propose({ name: "quotaDelete", payload: { name } });
  }
}

/** Copies the legacy field `variablesLimit` to `storage.variablesMb`, unless that field is already set. */
function withStorage(limit: QuotaLimit): QuotaLimit {
  const amounts = limit.regionLimit ?? empty(QuotaResources);
  if (!limit.variablesLimit || amounts.storage?.variablesMb) return limit;
  const storage = { hostVolumesMb: 0, ...amounts.storage, variablesMb: limit.variablesLimit };
  return { ...limit, regionLimit: { ...amounts, storage } };
}

function hashed<T extends { readonly hash: Uint8Array }>(noun: Struct<T>, value: T): T {
  const content = encodeBinary(noun, { ...value, hash: new Uint8Array(0) });
  return { ...value, hash: createHash("sha256").update(content).digest() };
}

function* specProblems({ name, description, limits }: QuotaSpec): Generator<string> {
  if (!NAME.test(name)) yield `the name must match ${NAME.source}`;
  if (description.length > DESCRIPTION_MAX) yield `the description is longer than ${DESCRIPTION_MAX} characters`;
  yield* nameProblems(
    "region",
    (limits ?? []).map(({ region }) => region),
  );
  for (const { region, regionLimit } of (limits ?? []).map(withStorage)) {
    if (regionLimit) yield* regionProblems(regionLimit);
    else yield `the limit for region ${JSON.stringify(region)} has no region_limit`;
  }
}

function* regionProblems(limit: QuotaResources): Generator<string> {
  const pools = limit.nodePools ?? [];
  yield* nameProblems(
    "node pool",
    pools.map(({ nodePool }) => nodePool),
  );
  if (pools.some(({ nodePool }) => nodePool === "all"))
    yield 'the node pool "all" is the whole region, so its limits belong in region_limit itself';
  if (pools.some(({ storage }) => storage?.variablesMb)) yield "variables do not belong to a node pool";
  for (const amounts of [limit, ...pools]) yield* amountProblems(amounts);
}

function* amountProblems({ cpu, cores, memoryMb, memoryMaxMb, secretsMb, devices }: QuotaAmounts): Generator<string> {
  const [names, counts] = [(devices ?? []).map(({ name }) => name), (devices ?? []).map(({ count }) => count)];
  yield* nameProblems("device", names);
  for (const name of names)
    if (!DEVICE_NAME.test(name))
      yield `device ${JSON.stringify(name)} must have the form type, vendor/type or vendor/type/model`;
  if (Math.max(cpu, cores, memoryMb, memoryMaxMb, secretsMb, ...counts) >= QUOTA_AMOUNT_MAX)
    yield `a limit must be less than ${QUOTA_AMOUNT_MAX}, or 0 for an unlimited resource`;
}

function* nameProblems(kind: string, names: readonly string[]): Generator<string> {
  if (names.length > ENTRIES_MAX) return yield `at most ${ENTRIES_MAX} ${kind}s can be limited`;
  if (names.includes("")) yield `a limit does not name its ${kind}`;
  const repeated = names.find((name, at) => names.indexOf(name) < at);
  if (repeated) yield `${kind} ${JSON.stringify(repeated)} is limited twice`;
}
