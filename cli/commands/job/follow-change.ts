import { Deployment, Evaluation, type JobRegisterResponse } from "#core/model";
import type { Context } from "#cli/shell";
import { followRollout } from "./follow-rollout.ts";
import { monitorEvaluation } from "./monitor.ts";

/**
 * Follows a registration or a stop, in all regions if the job has several. Without a multi-region deployment, the
 * evaluation in this region is then followed too, because only its allocations show whether the tasks work.
 */
export async function followChange(
  context: Context,
  { id: jobId, namespace }: { readonly id: string; readonly namespace: string },
  { evalId, rolloutId }: Pick<JobRegisterResponse, "evalId" | "rolloutId">,
): Promise<number> {
  const verbose = context.flags.bool("verbose");
  if (rolloutId === "") return monitorEvaluation(context, evalId, verbose);
  const code = await followRollout(context, { namespace, jobId, rolloutId }, verbose);
  if (code !== 0 || evalId === "" || (await isTakingTurns(context, evalId))) return code;
  return monitorEvaluation(context, evalId, verbose);
}

async function isTakingTurns({ api }: Context, evalId: string): Promise<boolean> {
  const evaluation = await api.read("evaluation.read", Evaluation, { params: { id: evalId } });
  if (!evaluation.ok || evaluation.value.deploymentId === "") return false;
  const deployment = await api.read("deployment.read", Deployment, { params: { id: evaluation.value.deploymentId } });
  return deployment.ok && deployment.value.isMultiregion;
}
