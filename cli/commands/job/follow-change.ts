import { Evaluation, type JobRegisterResponse, type RegionProgress } from "#core/model";
import { timestamp } from "#cli/render";
import { type Context, fail, inRegion, untilAnswered } from "#cli/shell";
import { followRollout, readRollout } from "./follow-rollout.ts";
import { monitorEvaluation } from "./monitor.ts";

export interface JobName {
  readonly id: string;
  readonly namespace: string;
}

/**
 * Follows a registration or a stop, in all regions if the job has several. Without multi-region deployments, the
 * evaluations are then followed too, because only their allocations show whether the tasks work.
 */
export async function followChange(
  context: Context,
  job: JobName,
  { evalId, rolloutId }: Pick<JobRegisterResponse, "evalId" | "rolloutId">,
): Promise<number> {
  const verbose = context.flags.bool("verbose");
  if (rolloutId === "") return monitorEvaluation(context, evalId, verbose);
  const name = { namespace: job.namespace, jobId: job.id };
  const code = await followRollout(context, { ...name, rolloutId }, verbose);
  if (code !== 0) return code;
  const read = await untilAnswered(context, () => readRollout(context, name));
  if (!read.ok) return fail(context, "Error reading rollout: ", read.failure);
  const targets = (read.value.regions ?? []).filter(({ isLeaving }) => !isLeaving);
  if (targets.length === 0 && evalId !== "") return monitorEvaluation(context, evalId, verbose);
  let worst = 0;
  for (const { region } of targets.filter(isRegisteredAtOnce)) {
    if (context.signal.aborted) return 1;
    worst = Math.max(worst, await followRegistration(inRegion(context, region), job, verbose));
  }
  return worst;
}

function isRegisteredAtOnce({ deploymentId, status }: RegionProgress): boolean {
  return deploymentId === "" && status === "successful";
}

/** Follows the newest registration of a job in one region. That of a periodic or parameterized job has no evaluation. */
async function followRegistration(context: Context, { id, namespace }: JobName, verbose: boolean): Promise<number> {
  const { api, io } = context;
  const region = JSON.stringify(api.region);
  const listed = await untilAnswered(context, () =>
    api.list("job.evaluations", Evaluation, { params: { id }, query: { namespace } }),
  );
  if (!listed.ok) return fail(context, `Error querying evaluations in region ${region}: `, listed.failure);
  const registrations = listed.value.filter(({ triggeredBy }) => triggeredBy === "job-register");
  const [newest] = registrations.toSorted((one, other) => other.createIndex - one.createIndex);
  if (!newest) return 0;
  io.out(`\n==> ${timestamp(context.nowMs())}: Monitoring region ${region}\n`);
  return monitorEvaluation(context, newest.id, verbose);
}
