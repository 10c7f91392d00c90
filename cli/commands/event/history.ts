import { err, ok, type Result } from "#core/base";
import { Timeline } from "#core/model";
import { encodeJson, indentJson } from "#core/wire";
import { ago, columns, idShower, keyValues, timestamp } from "#cli/render";
import {
  type Command,
  type Context,
  fail,
  failUsage,
  listFlags,
  nextPageHint,
  pageQuery,
  showAnswer,
  wantsFormatted,
  writeNewFile,
} from "#cli/shell";

/** The maximum number of timelines that are listed for an ambiguous prefix. */
const MATCHES_MAX = 20;

export const command: Command = {
  path: ["event", "history"],
  summary: "Show what happened to deployments and failed allocations",
  usage: "[options] [<id>]",
  help: `Lists the timelines of deployments and failed allocations, the newest first.
Timelines outlive garbage collection. With the id of a deployment or an allocation,
or a prefix of it, the command shows that timeline. The last log lines of a failed
task are shown only to callers with the capability read-logs.`,
  usesApi: true,
  takesLateOptions: true,
  flags: [
    { name: "job", type: "text", value: "id", help: "Lists only the timelines of this job." },
    ...listFlags,
    {
      name: "output",
      type: "text",
      value: "path",
      help: "Writes the timeline to a new JSON file. For a deployment, the file also has its failed allocations.",
    },
    { name: "verbose", type: "bool", help: "Shows ids in full." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, api } = context;
  const [[prefix], path] = [args, flags.text("output")];
  if (args.length > 1) return failUsage(context, "This command takes at most one argument: <id>");
  if (prefix === undefined)
    return path === undefined ? list(context) : failUsage(context, "-output needs the id of a timeline");
  const found = await find(context, prefix);
  if (!found.ok) return fail(context, "Error finding timeline: ", found.failure);
  if (path !== undefined) return exportTo(context, found.value, path);
  return showAnswer(
    context,
    await api.call("timeline.read", { params: { id: found.value.id } }),
    "Error reading timeline: ",
    {
      decode: (answer) => api.objectOf(answer, Timeline),
      text: (timeline) => timelineText(timeline, flags.bool("verbose")),
    },
  );
}

async function list(context: Context): Promise<number> {
  const { api, flags } = context;
  const query = { ...pageQuery(context), job: flags.text("job"), reverse: true };
  const answer = await api.call("timelines.list", { query });
  const code = await showAnswer(context, answer, "Error listing timelines: ", {
    decode: (response) => api.rowsOf(response, Timeline),
    text: (rows) => (rows.length === 0 ? "No timelines found" : table(context, rows, context.namespace)),
  });
  if (answer.ok && !wantsFormatted(context)) nextPageHint(context, answer.value, "event history");
  return code;
}

async function find(context: Context, prefix: string): Promise<Result<Timeline>> {
  const query = { prefix, namespace: context.namespace || "*", per_page: MATCHES_MAX };
  const found = await context.api.list("timelines.list", Timeline, { query });
  if (!found.ok) return found;
  const [first, second] = found.value;
  if (second)
    return err("invalid", `the prefix matches several timelines\n\n${table(context, found.value, query.namespace)}`);
  if (first) return ok(first);
  return err("not_found", `no timeline has an id that begins with ${JSON.stringify(prefix)}`, {
    hint: "`drover event history` lists all timelines; add -job ID for those of one job",
  });
}

async function exportTo(context: Context, timeline: Timeline, path: string): Promise<number> {
  const all = await withAllocations(context, timeline);
  if (!all.ok) return fail(context, "Error reading timeline: ", all.failure);
  const json = `{"Timelines":[${all.value.map((each) => encodeJson(Timeline, each)).join(",")}]}`;
  // Only the owner may read the file, because log lines may contain secrets.
  const written = writeNewFile(path, `${indentJson(json)}\n`, 0o600);
  if (!written.ok) return fail(context, "", written.failure);
  context.io.out(`Wrote ${all.value.length === 1 ? "1 timeline" : `${all.value.length} timelines`} to ${path}\n`);
  return 0;
}

/** Reads a timeline and, if it belongs to a deployment, the timelines of its allocations. */
async function withAllocations({ api }: Context, { id, namespace, jobId }: Timeline): Promise<Result<Timeline[]>> {
  const filter = `DeploymentID == "${id}" and Kind == "allocation"`;
  const related = await api.list("timelines.list", Timeline, { query: { namespace, job: jobId, filter } });
  if (!related.ok) return related;
  const timelines: Timeline[] = [];
  for (const each of [id, ...related.value.map((row) => row.id)]) {
    const read = await api.read("timeline.read", Timeline, { params: { id: each } });
    if (read.ok) timelines.push(read.value);
    // Newer failures may have displaced the timeline of an allocation in the meantime.
    else if (each === id || read.failure.code !== "not_found") return read;
  }
  return ok(timelines);
}

function table({ flags, nowMs }: Context, timelines: readonly Timeline[], namespace: string): string {
  const shown = idShower(flags.bool("verbose"));
  const ifAll = (cell: string): string[] => (namespace === "*" ? [cell] : []);
  return columns([
    ["ID", "Kind", ...ifAll("Namespace"), "Name", "Version", "Status", "Modified", "Verdict"],
    ...timelines.map((each) => [
      shown(each.id),
      each.kind,
      ...ifAll(each.namespace),
      each.name,
      each.jobVersion,
      each.status,
      ago(each.modifyTimeMs, nowMs()),
      oneLine(each.verdict),
    ]),
  ]);
}

function timelineText(timeline: Timeline, isVerbose: boolean): string {
  const { kind, events, omittedEvents, logs, logsHidden } = timeline;
  const shown = idShower(isVerbose);
  const ofAllocation = [
    ["Name", timeline.name],
    ["Node ID", shown(timeline.nodeId)],
    ["Deployment ID", shown(timeline.deploymentId)],
  ] as const;
  const heading = keyValues([
    ["ID", shown(timeline.id)],
    ["Kind", kind],
    ["Namespace", timeline.namespace],
    ["Job ID", timeline.jobId],
    ["Job Version", timeline.jobVersion],
    ...(kind === "allocation" ? ofAllocation : []),
    ["Status", timeline.status],
    ["Verdict", oneLine(timeline.verdict)],
  ]);
  const rows = (events ?? []).map((each) => [
    timestamp(each.timeMs),
    each.type,
    each.subject || "-",
    oneLine(each.message),
  ]);
  return [
    heading,
    `Events\n${columns([["Time", "Type", "Subject", "Message"], ...rows])}`,
    ...(omittedEvents > 0 ? [`Events that were dropped to keep the timeline small: ${omittedEvents}`] : []),
    ...(logs ?? []).map(
      ({ task, stream, text }) => `Last lines of ${stream} of task ${JSON.stringify(task)}\n${printable(text)}`,
    ),
    ...(logsHidden ? ["Log lines are hidden, because the token lacks the capability read-logs."] : []),
  ].join("\n\n");
}

/** Removes control characters and codes such as colours, so that a task cannot control the terminal of the reader. */
function printable(log: string): string {
  return log.replace(/(?![\n\t])\p{Cc}(?:\[[\d;]*[a-zA-Z])?/gu, "");
}

function oneLine(text: string): string {
  return text.replace(/\p{Cc}+/gu, " ").trim();
}
