import { err, type Failure, ok, type Result } from "#core/base";
import { type Allocation, KeptAllocation } from "#core/model";
import { findJob } from "#cli/commands/job";
import { canBeginId } from "#cli/render";
import { type Command, type Context, fail, failUsage, hint } from "#cli/shell";
import { byJobFlags, chooseAllocation, missingArgument, taskOf } from "./find.ts";
import { Tail, tailFlags, tailOf } from "./tail.ts";

export const command: Command = {
  path: ["alloc", "logs"],
  aliases: [["logs"]],
  summary: "Streams the logs of a task.",
  usage: "[options] <allocation> <task>",
  help: "Prints the standard output of a task, or with -stderr its error output.",
  usesApi: true,
  flags: [
    ...byJobFlags,
    ...tailFlags,
    { name: "f", type: "bool", help: "Continues to print what the task writes." },
    { name: "stderr", type: "bool", help: "Shows the error output." },
    { name: "stdout", type: "bool", help: "Shows the standard output. Together with -stderr, shows both." },
    { name: "task", type: "text", value: "name", help: "The task whose log to show, if the allocation has several." },
    { name: "verbose", type: "bool", help: "Shows ids in full." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags } = context;
  const wanted = args[0];
  if (wanted === undefined) return failUsage(context, missingArgument(context));
  if (args.length > 2) return failUsage(context, "This command takes one or two arguments");
  const named = flags.text("task") ?? args[1];
  const alloc = await chooseAllocation(context, wanted, findJob);
  const source = alloc.ok ? alloc : await findKept(context, wanted, alloc.failure);
  if (!source.ok) {
    const code = fail(context, "", source.failure);
    if (source.failure.code === "not_found" && !flags.bool("job") && !canBeginId(wanted))
      hint(context, `\`drover job logs ${wanted}\` shows the logs of a job`);
    return code;
  }
  const task = taskOf(source.value, named);
  if (!task.ok) return fail(context, "Failed to validate task: ", task.failure);
  return print(context, source.value, task.value);
}

/** Asks the nodes for the logs of an allocation that the servers no longer know. */
async function findKept(
  { api, flags, namespace }: Context,
  wanted: string,
  failure: Failure,
): Promise<Result<KeptAllocation>> {
  if (failure.code !== "not_found") return { ok: false, failure };
  const query = flags.bool("job") ? { job: wanted } : { prefix: wanted, namespace: namespace || "*" };
  const kept = await api.list("client.logs.kept", KeptAllocation, { query });
  const found = (kept.ok ? kept.value : []).filter(({ taskGroup }) => taskGroup === (flags.text("group") ?? taskGroup));
  if (found.length > 1 && !flags.bool("job"))
    return err(
      "invalid",
      `Prefix matched multiple allocations\n\n${found.map(({ id, name }) => `${id}  ${name}`).join("\n")}`,
    );
  const chosen = found.at(-1);
  return chosen ? ok(chosen) : { ok: false, failure };
}

async function print(context: Context, alloc: Allocation | KeptAllocation, task: string): Promise<number> {
  const { flags } = context;
  const streams = flags.bool("stderr") ? (flags.bool("stdout") ? ["stdout", "stderr"] : ["stderr"]) : ["stdout"];
  const codes = await Promise.all(streams.map((stream) => printStream(context, alloc, task, stream)));
  return Math.max(...codes);
}

async function printStream(
  context: Context,
  alloc: Allocation | KeptAllocation,
  task: string,
  type: string,
): Promise<number> {
  const { flags, io } = context;
  const tail = tailOf(context);
  const query = {
    task,
    type,
    plain: "true",
    follow: String(flags.bool("f")),
    namespace: alloc.namespace,
    ...("tasks" in alloc && { kept_on: alloc.nodeId }),
    ...(tail && { origin: "end", offset: tail.bytes }),
  };
  const path = context.api.pathOf("client.logs", { params: { id: alloc.id }, query });
  const write = (bytes: Uint8Array): void => {
    io.out(bytes);
  };
  const keep = new Tail(tail?.lines, flags.bool("f"), write);
  const answer = await context.stream(path, context.signal, (bytes) => keep.push(bytes));
  keep.finish();
  if (!answer.ok) return fail(context, `Failed to read ${type} file: `, answer.failure);
  if (answer.value.status < 400) return 0;
  io.err(
    `Failed to read ${type} file: error reading file: Unexpected response code: ${answer.value.status} (${answer.value.body})\n`,
  );
  return 1;
}
