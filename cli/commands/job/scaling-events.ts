import { JobScaleStatus, type ScalingEvent } from "#core/model";
import { encodeJson } from "#core/wire";
import { columns, timestamp } from "#cli/render";
import {
  type Command,
  type Context,
  fail,
  failUsage,
  jsonAndTemplateFlags,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";
import { findJob } from "./find.ts";

export const command: Command = {
  path: ["job", "scaling-events"],
  summary: "Display the most recent scaling events for a job",
  usage: "[options] <job>",
  help: "Lists the latest 20 changes of each group's count, the newest first. -verbose also shows messages and evaluations.",
  usesApi: true,
  flags: [
    { name: "verbose", type: "bool", help: "Shows messages, errors and evaluations too." },
    ...jsonAndTemplateFlags,
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, io } = context;
  const wanted = args[0];
  if (wanted === undefined || args.length > 1) return failUsage(context, "This command takes one argument: <job>");
  const found = await findJob(context, wanted);
  if (!found.ok) return fail(context, "", found.failure);
  const { id, namespace } = found.value;
  const status = await context.api.read("job.scale.status", JobScaleStatus, { params: { id }, query: { namespace } });
  if (!status.ok) return fail(context, "Error listing scaling events: ", status.failure);
  if (wantsFormatted(context)) return showFormatted(context, encodeJson(JobScaleStatus, status.value));
  const groups = Object.entries(status.value.taskGroups ?? {});
  const events = groups.flatMap(([group, { events }]) => (events ?? []).map((event) => ({ group, event })));
  if (events.length === 0) io.out("No events found\n");
  else io.out(`${table(events, flags.bool("verbose"))}\n`);
  return 0;
}

function table(events: readonly { group: string; event: ScalingEvent }[], verbose: boolean): string {
  const header = verbose
    ? ["Task Group", "Count", "PrevCount", "Error", "Message", "Eval ID", "Date"]
    : ["Task Group", "Count", "PrevCount", "Date"];
  const newest = events.toSorted((left, right) => right.event.createIndex - left.event.createIndex);
  const rows = newest.map(({ group, event }) => {
    const { count, previousCount, error, message, evalId, timeMs } = event;
    const details = verbose ? [error, message, evalId ?? ""] : [];
    return [group, count ?? "", previousCount, ...details, timestamp(timeMs)];
  });
  return columns([header, ...rows]);
}
