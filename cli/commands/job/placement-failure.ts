import { product } from "#core/base";
import { Evaluation } from "#core/model";
import { failureLines } from "#cli/render";
import type { Context } from "#cli/shell";
import { showObstacles } from "./why-hint.ts";

/** Explains why some allocations could not be placed. The result is undefined if none is waiting. */
export function placementFailure(evaluations: readonly Evaluation[]): string | undefined {
  const blocked = evaluations.find((evaluation) => evaluation.status === "blocked");
  if (!blocked) return undefined;
  const latest = evaluations
    .filter((evaluation) => Object.keys(evaluation.failedTgAllocs ?? {}).length > 0)
    .reduce((best, evaluation) => (evaluation.createIndex > best.createIndex ? evaluation : best), blocked);
  const groups = Object.entries(latest.failedTgAllocs ?? {}).sort(([left], [right]) => (left < right ? -1 : 1));
  return groups
    .map(([group, metric]) => [`Task Group ${JSON.stringify(group)}:`, ...failureLines(metric)].join("\n"))
    .join("\n");
}

/** Explains the placement failures that block a rollout or a replacement, if there are any. */
export async function explainWaiting(
  context: Context,
  { jobId, namespace }: Pick<Evaluation, "jobId" | "namespace">,
  subject = "The rollout",
): Promise<void> {
  const { api, io, program } = context;
  if (program === product.compatibleName) return;
  const evaluations = await api.list("job.evaluations", Evaluation, { params: { id: jobId }, query: { namespace } });
  const reason = evaluations.ok ? placementFailure(evaluations.value) : undefined;
  if (reason === undefined) return;
  io.err(`\n${subject} waits for a place for the next instance.\n${reason}\n`);
  await showObstacles(context, { id: jobId, namespace });
}
