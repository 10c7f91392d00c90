import { product } from "#core/base";
import { type Deployment, isDeploymentActive, JobExplanation, type RegionProgress, RolloutProgress } from "#core/model";
import { obstaclesText, rolloutTable, timestamp } from "#cli/render";
import { type Context, fail, hint, nameRegion, untilAnswered } from "#cli/shell";

const POLL_MS = 1000;
/** The number of polls without a change after which the deploying regions are asked about unplaced allocations. */
const QUIET_POLLS = 5;

interface JobName {
  readonly namespace: string;
  readonly jobId: string;
}

export function readRollout({ api }: Context, { namespace, jobId }: JobName) {
  return api.read("job.rollout", RolloutProgress, { params: { id: jobId }, query: { namespace } });
}

function tableOf({ program }: Context, progress: RolloutProgress, verbose: boolean): string {
  return rolloutTable(progress, verbose, program !== product.compatibleName);
}

/**
 * Returns the table of a job's regions. Returns undefined if the job has no rollout, or if `jobVersion` is given and is
 * not the version of the newest rollout.
 */
export async function regionsText(
  context: Context,
  job: JobName & { readonly jobVersion?: number },
  verbose: boolean,
): Promise<string | undefined> {
  const read = await readRollout(context, job);
  if (!read.ok)
    return read.failure.code === "not_found" ? undefined : `Error querying regions: ${read.failure.message}`;
  return (job.jobVersion ?? read.value.jobVersion) === read.value.jobVersion
    ? tableOf(context, read.value, verbose)
    : undefined;
}

/** Whether a deployment belongs to the newest rollout of its job, so that its regions can be followed. */
export async function isInNewestRollout(context: Context, deployment: Deployment): Promise<boolean> {
  if (!deployment.isMultiregion) return false;
  const read = await readRollout(context, deployment);
  return read.ok && read.value.jobVersion === deployment.jobVersion;
}

/**
 * Follows the newest rollout of a job until no region can make progress by itself, and prints every change. If
 * `rolloutId` is given, it must be that of the newest rollout. The exit code is 0 unless a region has failed or was
 * cancelled.
 */
export async function followRollout(
  context: Context,
  job: JobName & { readonly rolloutId?: string },
  verbose: boolean,
  pollMs = POLL_MS,
): Promise<number> {
  const { io } = context;
  io.out(`==> ${timestamp(context.nowMs())}: Monitoring job ${JSON.stringify(job.jobId)} in all its regions\n`);
  let { rolloutId } = job;
  let quietPolls = 0;
  const explained = new Set<string>();
  for (let shown = ""; !context.signal.aborted; await context.sleep(pollMs)) {
    const read = await untilAnswered(context, () => readRollout(context, job));
    if (!read.ok) return fail(context, "Error reading rollout: ", read.failure);
    rolloutId ??= read.value.id;
    if (read.value.id !== rolloutId) {
      io.err("\nA newer change of the job has replaced this one.\n");
      return 1;
    }
    const text = tableOf(context, read.value, verbose);
    if (text !== shown) io.out(`\n${timestamp(context.nowMs())}\n${text}\n`);
    quietPolls = text === shown ? quietPolls + 1 : 0;
    shown = text;
    const code = exitCodeOf(context, read.value);
    if (code !== undefined) return code;
    if (quietPolls > 0 && quietPolls % QUIET_POLLS === 0) await explainUnplaced(context, read.value, explained);
  }
  hint(context, "the servers continue with this change; `drover job status` shows how it goes");
  return 1;
}

/**
 * Says once for each region why its allocations find no node. The table alone would show such a region as `running`
 * until its progress deadline.
 */
async function explainUnplaced(context: Context, progress: RolloutProgress, explained: Set<string>): Promise<void> {
  if (context.program === product.compatibleName) return;
  const options = { params: { id: progress.jobId }, query: { namespace: progress.namespace } };
  for (const { region, status, isAnswering } of progress.regions ?? []) {
    if (status !== "running" || !isAnswering || explained.has(region)) continue;
    const why = await context.api.inRegion(region).read("job.why", JobExplanation, options);
    const groups = why.ok ? (why.value.groups ?? []).filter(({ unplaced }) => unplaced > 0) : [];
    if (groups.length === 0) continue;
    explained.add(region);
    const obstacles = nameRegion(groups.map(obstaclesText).join("\n\n"), region);
    context.io.err(`\nRegion ${region} cannot place all allocations.\n${obstacles}\n`);
  }
}

/** Explains the outcome of a rollout and returns the exit code, or returns undefined if the rollout goes on. */
function exitCodeOf(context: Context, progress: RolloutProgress): number | undefined {
  const regions = progress.regions ?? [];
  const command = (verb: string, { region }: RegionProgress, argument: string): string => {
    const namespace = progress.namespace === "default" ? "" : ` -namespace ${progress.namespace}`;
    return `\`${context.program} ${verb} -region ${region}${namespace} ${argument}\``;
  };
  const waiting = regions.find(({ awaitsPromotion }) => awaitsPromotion);
  const broken = regions.filter(
    ({ isLeaving, status }) => !isLeaving && (status === "failed" || status === "cancelled"),
  );
  if (waiting && broken.length === 0 && context.program !== product.compatibleName) {
    const promote = command("job promote", waiting, progress.jobId);
    context.io.out(`\nThe canaries in region ${waiting.region} are healthy. ${promote} continues the rollout.\n`);
    return 0;
  }
  const gated = regions.find(({ awaitsApproval }) => awaitsApproval);
  if (gated && broken.length === 0 && context.program !== product.compatibleName) {
    const approve = command("deployment approve", gated, gated.deploymentId);
    context.io.out(`\nThe next step in region ${gated.region} waits at a gate. ${approve} begins it.\n`);
    return 0;
  }
  const hasFailed = broken.some(({ status }) => status === "failed");
  if (!regions.every((each) => isAtRest(each, hasFailed))) return undefined;
  const cause = broken.find((each) => !/peer region|changed in region/.test(each.statusDescription)) ?? broken[0];
  if (!cause) return 0;
  context.io.err(`\nThe rollout has ended in region ${cause.region}: ${cause.statusDescription}\n`);
  hint(context, `${command("job status", cause, progress.jobId)} shows what has happened there`);
  for (const each of hasFailed ? regions.filter(({ status }) => status === "blocked") : [])
    hint(
      context,
      `${command("deployment unblock", each, each.deploymentId)} accepts the new version in ${each.region}`,
    );
  return 1;
}

/**
 * Whether the command can stop waiting for a region. It keeps waiting for an unreachable region only if that region
 * still has to deploy the job and no region has failed.
 */
function isAtRest(region: RegionProgress, hasFailed: boolean): boolean {
  if (!isDeploymentActive(region)) return true;
  const isComplete = region.status === "blocked" || region.status === "unblocking";
  if (!region.isAnswering) return region.isLeaving || hasFailed || isComplete;
  return hasFailed && (region.status === "blocked" || region.awaitsPromotion || region.awaitsApproval);
}
