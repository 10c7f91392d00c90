import { product } from "#core/base";
import {
  AllocListStub,
  awaitsApproval,
  awaitsPromotion,
  Deployment,
  deploymentFailureText,
  hasReverted,
  isDeploymentActive,
} from "#core/model";
import { deploymentText, idShower, timestamp } from "#cli/render";
import { type Context, fail, hint, untilAnswered } from "#cli/shell";
import { explainFailure, explainObstacle, explainRetry } from "./failed-allocation.ts";
import { followRollout, isInNewestRollout } from "./follow-rollout.ts";
import { explainWaiting } from "./placement-failure.ts";

const POLL_MS = 1000;
/** If a rollout shows no change for this long, the command checks whether it is waiting for room or for a task. */
const QUIET_MS = 5000;
/** The longest wait for the deployment of a revert. A version with `max_parallel = 0` never gets one. */
const REVERT_MS = 15_000;

/**
 * Follows a deployment until it ends, and prints every change. The exit code is 0 if it succeeds. Unless the program
 * was invoked as `nomad`, the command also exits with 0 if the canaries await manual promotion, because a CI pipeline
 * must not wait for that.
 */
export async function followDeployment(
  context: Context,
  id: string,
  verbose: boolean,
  pollMs = POLL_MS,
): Promise<number> {
  const { io, api } = context;
  const title = `Monitoring deployment ${JSON.stringify(idShower(verbose)(id))}`;
  io.out(`==> ${timestamp(context.nowMs())}: ${title}\n`);
  let unhealthy = 0;
  let changedAtMs = context.nowMs();
  let retryCheckAtMs = Infinity;
  let hasShownObstacle = false;
  for (let shown = ""; ; await context.sleep(pollMs)) {
    if (context.signal.aborted) return interrupted(context);
    const read = await untilAnswered(context, () => api.read("deployment.read", Deployment, { params: { id } }));
    if (!read.ok) return fail(context, "Error reading deployment: ", read.failure);
    if (shown === "" && (await isInNewestRollout(context, read.value)))
      return followRollout(context, read.value, verbose, pollMs);
    // The counts of requests change all the time, so they alone are no reason to print again.
    const text = deploymentText(read.value, verbose, undefined, false);
    if (text !== shown) {
      io.out(`\n${timestamp(context.nowMs())}\n${deploymentText(read.value, verbose)}\n`);
      changedAtMs = context.nowMs();
      retryCheckAtMs = Infinity;
    }
    shown = text;
    if (!isDeploymentActive(read.value)) return finish(context, read.value, verbose);
    // A rollout may continue long after instances have failed, so each failure is explained right away.
    const before = unhealthy;
    unhealthy = unhealthyCount(read.value);
    if (unhealthy > before) await explain(context, id, verbose);
    if (unhealthy > 0 && before === 0) hintAtChoices(context, read.value, verbose);
    if (context.nowMs() - changedAtMs >= QUIET_MS) {
      changedAtMs = Infinity;
      await explainWaiting(context, read.value);
      retryCheckAtMs = 0;
    }
    // A task may crash for the first time long after the rollout has become quiet.
    if (context.nowMs() >= retryCheckAtMs) {
      const explained = await explainTasks(context, id, verbose, hasShownObstacle);
      hasShownObstacle ||= explained === "obstacle";
      retryCheckAtMs = explained === "retry" ? Infinity : context.nowMs() + QUIET_MS;
    }
    if (context.program !== product.compatibleName && awaitsPromotion(read.value)) {
      io.out(
        `\nThe canaries are healthy. \`${context.program} job promote ${read.value.jobId}\` continues the rollout.\n`,
      );
      return 0;
    }
    if (context.program !== product.compatibleName && awaitsApproval(read.value)) {
      io.out(
        `\nThe next step waits at a gate. \`${context.program} deployment approve ${idShower(verbose)(id)}\` begins it.\n`,
      );
      return 0;
    }
  }
}

/** A mistake in the job fails every replacement too, so waiting for the progress deadline is often pointless. */
function hintAtChoices(context: Context, { id, namespace }: Deployment, verbose: boolean): void {
  const scope = namespace === "default" ? "" : ` -namespace ${namespace}`;
  const command = `drover deployment fail${scope} ${idShower(verbose)(id)}`;
  hint(
    context,
    `the rollout may wait until its progress deadline; you can press Ctrl-C and run a corrected job, or give up with \`${command}\``,
  );
}

function interrupted(context: Context): number {
  if (context.program !== product.compatibleName)
    context.io.err("hint: the servers continue with this change; `drover job status` shows how it goes\n");
  return 1;
}

async function finish(context: Context, deployment: Deployment, verbose: boolean): Promise<number> {
  if (deployment.status === "successful") return 0;
  const reason = `The rollout of version ${deployment.jobVersion} has failed: ${deploymentFailureText(deployment)}`;
  const isOwnName = context.program !== product.compatibleName;
  if (isOwnName) context.io.err(`\n${reason}\n`);
  await explain(context, deployment.id, verbose);
  const revert = await revertOf(context, deployment);
  if (revert === undefined) return 1;
  await followDeployment(context, revert.id, verbose);
  if (isOwnName)
    context.io.err(`\nVersion ${deployment.jobVersion} has failed. The last deployment above is its revert.\n`);
  return 1;
}

/**
 * Waits for the deployment that reverts to the stable version to appear, and returns it. The caller follows it to its
 * end, so that the next step of a CI pipeline does not interrupt the revert.
 */
async function revertOf(context: Context, failed: Deployment): Promise<Deployment | undefined> {
  if (!hasReverted(failed)) return undefined;
  const options = { params: { id: failed.jobId }, query: { namespace: failed.namespace } };
  for (let waitedMs = 0; waitedMs < REVERT_MS && !context.signal.aborted; waitedMs += POLL_MS) {
    const all = await untilAnswered(context, () => context.api.list("job.deployments", Deployment, options));
    if (!all.ok) return undefined;
    const [next] = all.value
      .filter((each) => each.jobCreateIndex === failed.jobCreateIndex && each.jobVersion > failed.jobVersion)
      .toSorted((one, other) => one.jobVersion - other.jobVersion);
    if (next) return next;
    await context.sleep(POLL_MS);
  }
  return undefined;
}

function unhealthyCount({ taskGroups }: Deployment): number {
  return Object.values(taskGroups ?? {}).reduce((sum, state) => sum + state.unhealthyAllocs, 0);
}

/**
 * Prints why an allocation of the deployment does not work. It picks the newest unhealthy one, or else one that has
 * failed and may still become healthy.
 */
async function explain({ api, io, program }: Context, id: string, verbose: boolean): Promise<void> {
  if (program === product.compatibleName) return;
  const allocs = await api.list("deployment.allocations", AllocListStub, { params: { id } });
  if (!allocs.ok) return;
  const newestLast = allocs.value.toSorted((one, other) => one.modifyIndex - other.modifyIndex);
  const explained = [null, false].flatMap((healthy) =>
    newestLast
      .filter((alloc) => (alloc.deploymentStatus?.healthy ?? null) === healthy)
      .flatMap((alloc) => explainFailure(alloc, program, idShower(verbose)) ?? []),
  );
  const last = explained.at(-1);
  if (last !== undefined) io.err(`${last.reason}\n${last.hint === undefined ? "" : `hint: ${last.hint}\n`}`);
}

/**
 * Prints why a task waits for its next attempt or its start, and returns which of the two it has printed. The task's
 * allocation only becomes unhealthy after the last attempt, or at its deadline.
 */
async function explainTasks(
  context: Context,
  id: string,
  verbose: boolean,
  hasShownObstacle: boolean,
): Promise<"retry" | "obstacle" | undefined> {
  const { api, io, program } = context;
  if (program === product.compatibleName) return undefined;
  const allocs = await api.list("deployment.allocations", AllocListStub, { params: { id } });
  const wanted = allocs.ok ? allocs.value.filter(({ desiredStatus }) => desiredStatus === "run") : [];
  const show = idShower(verbose);
  const [retry] = wanted.flatMap((alloc) => explainRetry(alloc, program, show) ?? []);
  const [obstacle] = hasShownObstacle ? [] : wanted.flatMap((alloc) => explainObstacle(alloc, show) ?? []);
  const explained = retry ?? obstacle;
  if (!explained) return undefined;
  io.err(`${explained.reason}\n`);
  if (explained.hint !== undefined) hint(context, explained.hint);
  return retry ? "retry" : "obstacle";
}
