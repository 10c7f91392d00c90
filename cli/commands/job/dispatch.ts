import { readFileSync } from "node:fs";
import { buffer } from "node:stream/consumers";
import { err, failureOf, ok, type Result } from "#core/base";
import { Job, JobDispatchResponse } from "#core/model";
import { encodeValue } from "#core/wire";
import { idShower, keyValues } from "#cli/render";
import { type Command, type Context, fail, failUsage, uiHint } from "#cli/shell";
import { awaitEnd } from "./await-end.ts";
import { followLaunch } from "./confirm-running.ts";
import { findJobToChange, type FoundJob, jobPage } from "./find.ts";
import { overrideQuery, policyOverrideFlag } from "./policies.ts";

export const command: Command = {
  path: ["job", "dispatch"],
  summary: "Dispatch an instance of a parameterized job",
  usage: "[options] <parameterized job> [input source]",
  help: "Starts a parameterized job and follows its evaluation. The input source is a file whose content becomes the payload.\nUse - to read from standard input. A payload may have up to 16 KiB.",
  usesApi: true,
  flags: [
    { name: "detach", type: "bool", help: "Returns at once instead of following the evaluation." },
    {
      name: "id-prefix-template",
      type: "text",
      value: "text",
      help: "A string to include in the id of the new job.",
    },
    {
      name: "idempotency-token",
      type: "text",
      value: "token",
      help: "Starts the job only if it was not started with this token before.",
    },
    { name: "meta", type: "list", value: "key=value", help: "Sets a metadata key of the new job." },
    { name: "priority", type: "int", value: "priority", help: "The priority of the new job, from 1 to 100." },
    policyOverrideFlag,
    { name: "verbose", type: "bool", help: "Shows ids in full." },
    { name: "wait", type: "bool", help: "Waits until the new job has ended. The exit code is 1 if it has failed." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, io } = context;
  const [wanted, source] = args;
  if (wanted === undefined || args.length > 2)
    return failUsage(context, "This command takes one or two argument: <parameterized job> [input source]");
  if (flags.bool("detach") && flags.bool("wait")) return failUsage(context, "-detach and -wait exclude each other");
  const payload = source === undefined ? ok(undefined) : await readPayload(source);
  if (!payload.ok) return fail(context, "Error reading input data: ", payload.failure);
  const meta = readMeta(flags.list("meta"));
  if (!meta.ok) return fail(context, "Error parsing meta value: ", meta.failure);
  const kind = { kind: "parameterized job(s)", isWanted: (job: { parameterizedJob: boolean }) => job.parameterizedJob };
  const found = await findJobToChange(context, wanted, kind);
  if (!found.ok) return fail(context, "", found.failure);
  const { id, namespace } = found.value;
  const answer = await context.api.read("job.dispatch", JobDispatchResponse, {
    params: { id },
    query: { namespace, ...overrideQuery(context), idempotency_token: flags.text("idempotency-token") },
    body: encodeValue({
      JobID: id,
      Payload: payload.value?.toString("base64") ?? null,
      Meta: meta.value,
      IdPrefixTemplate: flags.text("id-prefix-template") ?? "",
      Priority: flags.int("priority") ?? 0,
    }),
  });
  if (!answer.ok) {
    const hint = answer.failure.hint || (await usageOf(context, id, namespace));
    return fail(context, "Failed to dispatch job: ", { ...answer.failure, hint });
  }
  const { dispatchedJobId, evalId, warnings } = answer.value;
  if (warnings !== "") io.out(`Job Warnings:\n${warnings}\n\n`);
  const evaluation = evalId === "" ? [] : [["Evaluation ID", idShower(flags.bool("verbose"))(evalId)] as const];
  io.out(`${keyValues([["Dispatched Job ID", dispatchedJobId], ...evaluation])}\n`);
  const code = flags.bool("detach") || evalId === "" ? 0 : await follow(context, answer.value, found.value);
  // An allocation that has failed or found no room may still be replaced, so with -wait only the outcome of the whole
  // job decides the exit code.
  return flags.bool("wait") ? awaitEnd(context, dispatchedJobId, namespace) : code;
}

async function follow(
  context: Context,
  { dispatchedJobId, evalId }: JobDispatchResponse,
  parent: FoundJob,
): Promise<number> {
  context.io.out("\n");
  const code = await followLaunch(context, parent, evalId);
  await uiHint(context, "View this job", jobPage({ id: dispatchedJobId, namespace: parent.namespace }), "\n");
  return code;
}

/**
 * Returns a hint that shows the metadata and the payload that a job accepts. The result is empty if the job cannot be
 * dispatched at all.
 */
async function usageOf({ api }: Context, id: string, namespace: string): Promise<string> {
  const job = await api.read("job.read", Job, { params: { id }, query: { namespace } });
  if (!job.ok || job.value.stop || job.value.parameterizedJob === null) return "";
  const { metaRequired, metaOptional, payload } = job.value.parameterizedJob;
  const words = [
    ...(namespace === "default" ? [] : ["-namespace", namespace]),
    ...(metaRequired ?? []).map((key) => `-meta ${key}=VALUE`),
    ...(metaOptional ?? []).map((key) => `[-meta ${key}=VALUE]`),
    id,
  ];
  if (payload !== "forbidden") words.push(payload === "required" ? "FILE" : "[FILE]");
  return `this job is dispatched with \`drover job dispatch ${words.join(" ")}\``;
}

async function readPayload(source: string): Promise<Result<Buffer>> {
  try {
    return ok(source === "-" ? await buffer(process.stdin) : readFileSync(source));
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === "ENOENT";
    const reason = isMissing ? `open ${source}: no such file or directory` : failureOf(error).message;
    return err("not_found", reason);
  }
}

function readMeta(pairs: readonly string[]): Result<Readonly<Record<string, string>>> {
  const meta = new Map<string, string>();
  for (const pair of pairs) {
    const at = pair.indexOf("=");
    if (at < 0) return err("invalid", pair, { hint: "write it as -meta key=value" });
    meta.set(pair.slice(0, at), pair.slice(at + 1));
  }
  return ok(Object.fromEntries(meta));
}
