import { err, product, type Result } from "#core/base";
import { AllocListStub, Evaluation, type EvaluationStub } from "#core/model";
import {
  ago,
  allocationTable,
  canBeginId,
  columns,
  failureLines,
  failureTitle,
  idShower,
  keyValues,
  searchablePrefix,
  placementFailuresText,
  timestamp,
} from "#cli/render";
import { showObstacles, monitorEvaluation } from "#cli/commands/job";
import {
  jsonAndTemplateFlags,
  type Command,
  type Context,
  fail,
  failUsage,
  showFormatted,
  uiHint,
  wantsFormatted,
} from "#cli/shell";

export const command: Command = {
  path: ["eval", "status"],
  aliases: [["eval-status"]],
  summary: "Display evaluation status and placement failure reasons",
  usage: "[options] <evaluation>",
  help: "Shows an evaluation: what caused it, what it decided, and which allocations it could not place.",
  usesApi: true,
  flags: [
    ...jsonAndTemplateFlags,
    { name: "monitor", type: "bool", help: "Follows the evaluation until it is complete." },
    { name: "verbose", type: "bool", help: "Shows ids and times in full." },
  ],
  run: (context) => runEvalStatus(context),
};

export async function runEvalStatus(context: Context): Promise<number> {
  const { args, io } = context;
  const wanted = args[0];
  if (wanted === undefined || args.length > 1) return failUsage(context, "This command takes one argument");
  if (wanted.length < 2) {
    io.err("Identifier must contain at least two characters.\n");
    return 1;
  }
  const found = await findEvaluation(context, wanted);
  if (!found.ok) return fail(context, "", found.failure);
  const evaluation = found.value;
  if (context.flags.bool("monitor")) return monitorEvaluation(context, evaluation.id, context.flags.bool("verbose"));
  if (wantsFormatted(context)) return printJson(context, evaluation);
  const allocs = await context.api.list("evaluation.allocations", AllocListStub, { params: { id: evaluation.id } });
  io.out(`${describe(context, evaluation, allocs.ok ? allocs.value : [])}\n`);
  if (Object.keys(evaluation.failedTgAllocs ?? {}).length > 0)
    await showObstacles(context, { id: evaluation.jobId, namespace: evaluation.namespace });
  await uiHint(context, "View evaluation details", `evaluations?currentEval=${evaluation.id}`);
  return 0;
}

async function printJson(context: Context, { id }: Evaluation): Promise<number> {
  const answer = await context.api.call("evaluation.read", { params: { id } });
  const prefix = "Error querying evaluation: ";
  return answer.ok ? showFormatted(context, answer.value.body, prefix) : fail(context, prefix, answer.failure);
}

export async function findEvaluation(context: Context, wanted: string): Promise<Result<Evaluation>> {
  if (context.program !== product.compatibleName && !canBeginId(wanted)) return notFound(wanted);
  const query = { prefix: searchablePrefix(wanted), namespace: context.namespace || "*" };
  const found = await context.api.list("evaluations.list", Evaluation, { query });
  const failed = (reason: { readonly message: string }): string => `Error querying evaluation: ${reason.message}`;
  if (!found.ok) return { ok: false, failure: { ...found.failure, message: failed(found.failure) } };
  const matching = found.value.filter((evaluation) => evaluation.id.startsWith(wanted));
  if (matching.length === 0) return notFound(wanted);
  if (matching.length > 1) return err("invalid", `Prefix matched multiple evaluations\n\n${evaluationRows(matching)}`);
  const { id } = matching[0] as Evaluation;
  const read = await context.api.read("evaluation.read", Evaluation, { params: { id }, query: { related: true } });
  return read.ok ? read : { ok: false, failure: { ...read.failure, message: failed(read.failure) } };
}

function notFound(wanted: string): Result<never> {
  const message = `No evaluation(s) with prefix or id ${JSON.stringify(wanted)} found`;
  return err("not_found", message, { hint: "`drover eval list` lists the evaluations" });
}

function evaluationRows(evaluations: readonly Evaluation[]): string {
  const rows = evaluations.map((e) => [e.id, e.priority, e.triggeredBy, e.status, placementFailuresText(e)]);
  return columns([["ID", "Priority", "Triggered By", "Status", "Placement Failures"], ...rows]);
}

function describe(context: Context, evaluation: Evaluation, allocs: readonly AllocListStub[]): string {
  const verbose = context.flags.bool("verbose");
  const parts = [basics(evaluation, verbose, context.nowMs())];
  const related = evaluation.relatedEvals ?? [];
  if (related.length > 0) parts.push(`Related Evaluations\n${relatedTable(related, verbose)}`);
  const updates = Object.entries(evaluation.planAnnotations?.desiredTgUpdates ?? {}).toSorted(([left], [right]) =>
    left < right ? -1 : 1,
  );
  if (updates.length > 0) {
    const rows = updates.map(([group, u]) => [group, u.ignore, u.place, u.stop, u.inPlaceUpdate, u.destructiveUpdate]);
    parts.push(
      `Plan Annotations\n${columns([["Task Group", "Ignore", "Place", "Stop", "InPlace", "Destructive"], ...rows])}`,
    );
  }
  if (allocs.length > 0) parts.push(`Placed Allocations\n${allocationTable(allocs, verbose, context.nowMs())}`);
  const failures = Object.entries(evaluation.failedTgAllocs ?? {}).toSorted(([left], [right]) =>
    left < right ? -1 : 1,
  );
  if (failures.length > 0) {
    const text = failures
      .map(([group, metric]) => [failureTitle(group, metric), ...failureLines(metric)].join("\n"))
      .join("\n\n");
    parts.push(`Failed Placements\n${text}`);
  }
  return parts.join("\n\n");
}

function basics(evaluation: Evaluation, verbose: boolean, nowMs: number): string {
  const show = idShower(verbose);
  const time = verbose ? timestamp : (timeMs: number) => ago(timeMs, nowMs);
  return keyValues([
    ["ID", show(evaluation.id)],
    ["Create Time", time(evaluation.createTimeMs)],
    ["Modify Time", time(evaluation.modifyTimeMs)],
    ["Status", evaluation.status],
    ["Status Description", evaluation.statusDescription || evaluation.status],
    ["Type", evaluation.type],
    ["TriggeredBy", evaluation.triggeredBy],
    ["Job ID", evaluation.jobId],
    ["Namespace", evaluation.namespace],
    ["Priority", evaluation.priority],
    ["Placement Failures", placementFailuresText(evaluation)],
    ["Previous Eval", show(evaluation.previousEval)],
    ["Next Eval", show(evaluation.nextEval)],
    ["Blocked Eval", show(evaluation.blockedEval)],
  ]);
}

function relatedTable(related: readonly EvaluationStub[], verbose: boolean): string {
  const show = idShower(verbose);
  const rows = related.map((e) => [
    show(e.id),
    e.priority,
    e.triggeredBy,
    show(e.nodeId),
    e.status,
    e.statusDescription,
  ]);
  return columns([["ID", "Priority", "Triggered By", "Node ID", "Status", "Description"], ...rows]);
}
