import { LogMerge, type MergePorts } from "#core/api";
import { err, shortId } from "#core/base";
import { LogPages, LogPagesRequest } from "#core/model";
import { encodeJson } from "#core/wire";
import { allRegionsFlag, type Command, type Context, fail, failUsage } from "#cli/shell";
import { labelOf, LogPrinter } from "./log-printer.ts";
import { LogSources } from "./log-sources.ts";
import { whyCommand } from "./why-hint.ts";

const FOLLOWED_LINES = 10;
/**
 * The limits of the pause between two polls. Within them, the pause lasts as long as the previous poll took, so a large
 * job is polled less often.
 */
const PAUSE_MS_MIN = 250;
const PAUSE_MS_MAX = 3000;
/**
 * The minimum time between two warnings about nodes. Without it, an unreachable agent would cause a warning for every
 * node at once.
 */
const WARNING_PAUSE_MS = 5000;
const EXIT_INCOMPLETE = 2;

export const command: Command = {
  path: ["job", "logs"],
  summary: "Show the merged logs of all instances of a job",
  usage: "[options] <job>",
  help: "Prints the output of all tasks of a job in the order in which it was written. Each line begins with its allocation and\nits task, followed by | for standard output or ! for error output. The exit code is 2 if a node or a region did not answer.",
  usesApi: true,
  takesLateOptions: true,
  flags: [
    { name: "all", type: "bool", help: "Includes the logs that nodes have kept from garbage-collected allocations." },
    {
      ...allRegionsFlag,
      help: "Merges the logs of all regions. This is the default for a multi-region job, unless you name a region.",
    },
    { name: "f", type: "bool", help: "Continues to print new lines, including those of instances that start later." },
    { name: "group", type: "text", value: "name", help: "Shows only this group." },
    { name: "json", type: "bool", help: "Prints each line as a JSON object." },
    {
      name: "n",
      type: "int",
      value: "lines",
      help: "Shows only the last lines of each log; -1 shows all. The default is all, or 10 with -f.",
    },
    { name: "stderr", type: "bool", help: "Shows only the error output." },
    { name: "stdout", type: "bool", help: "Shows only the standard output." },
    { name: "task", type: "text", value: "name", help: "Shows only tasks with this name." },
    { name: "timestamps", type: "bool", help: "Shows when each line was written." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, io } = context;
  if (args[0] === undefined || args.length > 1) return failUsage(context, "This command takes one argument: <job>");
  const found = await LogSources.find(context, args[0]);
  if (!found.ok) return fail(context, "", found.failure);
  const { logs, job, hasStarted } = found.value;
  if (!hasStarted) io.err(`No selected task of job "${job.id}" has started. To see why, run: ${whyCommand(job)}\n`);
  const printer = new LogPrinter(context);
  const failedNodes = new Set<string>();
  const merge = new LogMerge(mergePorts(context, found.value, printer, failedNodes));
  const lastLines = flags.int("n") ?? (flags.bool("f") ? FOLLOWED_LINES : -1);
  printer.makeRoomFor(logs);
  merge.setLogs(logs, lastLines < 0 ? null : lastLines);
  if (flags.bool("f")) return follow(context, found.value, merge, printer);
  await merge.printNewLines(true);
  if (failedNodes.size > 1) io.err(`The logs on ${failedNodes.size} nodes are missing.\n`);
  return failedNodes.size > 0 || found.value.regions.isIncomplete ? EXIT_INCOMPLETE : 0;
}

async function follow(
  { signal, nowMs, sleep }: Context,
  sources: LogSources,
  merge: LogMerge,
  printer: LogPrinter,
): Promise<number> {
  const watching = sources.watch();
  while (!signal.aborted) {
    const beganMs = nowMs();
    await merge.printNewLines(false);
    await sleep(Math.min(Math.max(nowMs() - beganMs, PAUSE_MS_MIN), PAUSE_MS_MAX));
    const { logs } = sources;
    printer.makeRoomFor(logs);
    merge.setLogs(logs, null);
  }
  await watching;
  return 0;
}

function mergePorts(
  { api, io, flags, nowMs, signal }: Context,
  { job: { namespace }, regions }: LogSources,
  printer: LogPrinter,
  failedNodes: Set<string>,
): MergePorts {
  let quietUntilMs = 0;
  return {
    async read(nodeId, logs, region) {
      if (region !== undefined && regions.isSkipped(region)) return err("no_path", "No path to region");
      const body = encodeJson(LogPagesRequest, { namespace, logs });
      const pages = await api.read("client.logs.pages", LogPages, {
        query: { node_id: nodeId, namespace, region },
        body,
      });
      if (region !== undefined && !signal.aborted) regions.read(region, pages.ok ? undefined : pages.failure);
      return pages;
    },
    print: (log, lines) => printer.print(log, lines),
    warn: (log, message) => io.err(`${labelOf(log)}: ${message}\n`),
    nodeFailed(nodeId, { message }, region) {
      if (signal.aborted || (region !== undefined && regions.isReported(region))) return;
      failedNodes.add(nodeId);
      if (nowMs() < quietUntilMs) return;
      quietUntilMs = nowMs() + WARNING_PAUSE_MS;
      io.err(`Cannot read the logs on node ${shortId(nodeId)}${flags.bool("f") ? " for now" : ""}: ${message}\n`);
    },
    nowMs,
    signal,
  };
}
