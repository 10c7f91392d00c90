import { Evaluation } from "#core/model";
import { columns, idShower, placementFailuresText } from "#cli/render";
import {
  jsonAndTemplateFlags,
  type Command,
  type Context,
  fail,
  failUsage,
  nextPageHint,
  pageQuery,
  showFormatted,
  uiHint,
  wantsFormatted,
} from "#cli/shell";

export const command: Command = {
  path: ["eval", "list"],
  summary: "List the set of evaluations",
  usage: "[options]",
  help: "Lists evaluations, the newest first.",
  usesApi: true,
  flags: [
    { name: "filter", type: "text", value: "expression", help: "Lists only evaluations that match the expression." },
    { name: "job", type: "text", value: "job", help: "Lists only evaluations of this job." },
    ...jsonAndTemplateFlags,
    {
      name: "page-token",
      type: "text",
      value: "token",
      help: "Begins the list at this token, which the previous page ended with.",
    },
    { name: "per-page", type: "int", value: "count", help: "Lists at most this many entries." },
    { name: "status", type: "text", value: "status", help: "Lists only evaluations with this status." },
    { name: "verbose", type: "bool", help: "Shows ids in full." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, io, api } = context;
  if (args.length > 0) return failUsage(context, "This command takes no arguments");
  const query = {
    ...pageQuery(context),
    job: flags.text("job"),
    status: flags.text("status"),
    reverse: true,
  };
  const answer = await api.call("evaluations.list", { query });
  if (!answer.ok) return fail(context, "Error querying evaluations: ", answer.failure);
  if (wantsFormatted(context)) return showFormatted(context, answer.value.body, "");
  const evaluations = api.rowsOf(answer.value, Evaluation);
  if (!evaluations.ok) return fail(context, "Error querying evaluations: ", evaluations.failure);
  if (evaluations.value.length === 0) io.out("No evals found\n");
  else io.out(`${table(evaluations.value, flags.bool("verbose"))}\n`);
  nextPageHint(context, answer.value, "eval list");
  await uiHint(context, "View evaluations", "evaluations");
  return 0;
}

function table(evaluations: readonly Evaluation[], verbose: boolean): string {
  const show = idShower(verbose);
  const header = ["ID", "Priority", "Triggered By", "Job ID", "Namespace", "Node ID", "Status", "Placement Failures"];
  const rows = evaluations.map((e) => [
    show(e.id),
    e.priority,
    e.triggeredBy,
    e.jobId,
    e.namespace,
    show(e.nodeId),
    e.status,
    placementFailuresText(e),
  ]);
  return columns([header, ...rows]);
}
