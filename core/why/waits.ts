import { ownMember, shortId } from "#core/base";
import {
  hasEnded,
  isParameterized,
  isScheduled,
  isSilent,
  isSystemJob,
  type Job,
  JobWait,
  nextPeriodicLaunchMs,
} from "#core/model";
import { empty } from "#core/schema";
import {
  absenceEndMs,
  dueLaunchMs,
  ENDED_ALLOCATIONS_REASON,
  isBroken,
  isHeldByEndedAllocations,
  isLaunchEnding,
  isStopping,
  nextAttemptAt,
  rowKey,
  type Store,
  wouldOverlap,
} from "#core/store";
import { deploymentWaits } from "./deployment-waits.ts";
import { pausedTaskWaits } from "./paused-tasks.ts";
import { rolloutWaitOf } from "./rollout-waits.ts";
import { allocationsText, jobCommand, placeableIn, type Situation, unplacedIn } from "./situation.ts";
import { checkWaits, failureAt, restartWaits, serviceWaits, startObstacleAt } from "./task-reports.ts";

/** The maximum number of waits in one answer. A job may have thousands of groups. */
const WAITS_MAX = 50;
/** The maximum number of launches that are searched for one that has ended. */
const LAUNCHES_MAX = 100;

/**
 * Explains a job that needs no node because it is stopped, parameterized or periodic, or waits for its region's turn.
 * Returns undefined for other jobs.
 */
export function idleWaitOf(store: Store, job: Job, nowMs: number): JobWait | undefined {
  const awaitedTurn = job.stop || store.rollouts.isHeld(job) ? rolloutWaitOf(store, job) : undefined;
  if (awaitedTurn) return awaitedTurn;
  if (job.stop) return stoppedWait(store, job);
  if (isParameterized(job)) {
    const message = "The job is parameterized, so it runs only when somebody dispatches it.";
    return empty(JobWait, {
      kind: "parameterized",
      message,
      remedy: `Dispatch it with ${jobCommand("job dispatch", job)}.`,
    });
  }
  if (job.periodic === null) return undefined;
  const scheduledMs = nextPeriodicLaunchMs(job.periodic, nowMs);
  const dueMs = dueLaunchMs(store, job, nowMs);
  const untilMs = scheduledMs === undefined || dueMs === undefined ? null : Math.max(scheduledMs, dueMs);
  if (!job.periodic.enabled) {
    const remedy = "Set `enabled = true` in its `periodic` block.";
    return empty(JobWait, { kind: "periodic", message: "The schedule of the job is switched off.", remedy });
  }
  if (untilMs !== null && wouldOverlap(store, job)) {
    const message = "An earlier launch has not ended, so `prohibit_overlap` skips further launches.";
    const remedy = `Find it with ${jobCommand("job status", job)}, and wait for it or stop it.`;
    return empty(JobWait, { kind: "overlap", message, remedy });
  }
  if (untilMs !== null && isLaunchEnding(store, job)) {
    const message = "The tasks of the latest launch are still ending, so `prohibit_overlap` delays the next one.";
    return empty(JobWait, { kind: "overlap", message, remedy: `Find them with ${jobCommand("job status", job)}.` });
  }
  const message = scheduleText(scheduledMs, untilMs);
  const remedy = `Launch it now with ${jobCommand("job periodic force", job)}.`;
  return empty(JobWait, { kind: "periodic", message, remedy, untilMs });
}

export function fullNamespaceWaitOf(store: Store, job: Job, bytesMax: number | undefined): JobWait | undefined {
  const refusal = isScheduled(job) ? store.jobSizes.refusal(job.namespace, "job", bytesMax) : undefined;
  if (!refusal || refusal.ok) return undefined;
  const message = `The job is not launched, because ${refusal.failure.message}.`;
  return empty(JobWait, { kind: "namespace-memory", message, remedy: `To make room, ${refusal.failure.hint}.` });
}

/** Reports that the latest finished launch of a periodic job has failed, which the job's own status does not show. */
export function failedLaunchOf(store: Store, { namespace, id, periodic }: Job): JobWait | undefined {
  if (periodic === null) return undefined;
  let examined = 0;
  for (const launch of store.jobs.values(rowKey(namespace, `${id}/periodic-`), { isReversed: true })) {
    if (++examined > LAUNCHES_MAX) break;
    if (launch.parentId !== id || launch.status !== "dead") continue;
    if (launch.stop || !hasFailedWork(store, launch)) break;
    const message = `The latest finished launch, ${JSON.stringify(launch.id)}, has failed.`;
    return empty(JobWait, {
      kind: "failed-launch",
      message,
      remedy: `See why with ${jobCommand("job status", launch)}.`,
    });
  }
  return undefined;
}

/** A failed allocation does not count if a replacement has done its work. Those of a sysbatch job are never replaced. */
function hasFailedWork(store: Store, { namespace, id, type, taskGroups }: Job): boolean {
  const groups = store.summary(namespace, id)?.summary ?? {};
  return (taskGroups ?? []).some(({ name, count }) => {
    const { failed = 0, lost = 0, complete = 0 } = ownMember(groups, name) ?? {};
    return failed + lost > 0 && (type === "sysbatch" || complete < count);
  });
}

function scheduleText(scheduledMs: number | undefined, untilMs: number | null): string {
  if (untilMs === null) return "The schedule of the job has no further launch.";
  if (untilMs === scheduledMs) return "The job waits for its schedule.";
  return "A leader whose clock was ahead has already handled the next launch, so the job waits for a later one.";
}

function stoppedWait({ allocations }: Store, job: Job): JobWait {
  const left = allocations.ofJob(job.namespace, job.id).filter((slot) => !hasEnded(allocations.clientAt(slot))).length;
  if (left === 0) {
    const remedy = `Start it again with ${jobCommand("job start", job)}.`;
    return empty(JobWait, { kind: "stopped", message: "The job is stopped.", remedy });
  }
  const message = `The job is stopped, but ${allocationsText(left)} ${left === 1 ? "has" : "have"} not ended yet.`;
  const remedy = `Tasks get their \`shutdown_delay\` and \`kill_timeout\`, and their node must be reachable. Watch them with ${jobCommand("job status", job)}.`;
  return empty(JobWait, { kind: "stopped", message, remedy });
}

function regionWaits({ store, job }: Situation): JobWait[] {
  const wait = rolloutWaitOf(store, job);
  return wait ? [wait] : [];
}

/**
 * Lists everything that the job waits for, apart from room on nodes. It yields before each kind of wait, because
 * finding one may scan all allocations of the job.
 */
export function* waitsOf(situation: Situation): Generator<undefined, JobWait[], undefined> {
  const waits: JobWait[] = [];
  for (const find of [
    emptyGroups,
    endedAllocationWaits,
    quotaWaits,
    schedulerWaits,
    predecessorWaits,
    brokenWaits,
    deploymentWaits,
    regionWaits,
    checkWaits,
    serviceWaits,
    connectionWaits,
    startingWaits,
    pausedTaskWaits,
    restartWaits,
  ]) {
    yield;
    waits.push(...find(situation));
  }
  return waits.slice(0, WAITS_MAX);
}

function emptyGroups({ job, groups }: Situation): JobWait[] {
  return groups
    .filter(({ count }) => count === 0)
    .map(({ name }) => {
      const message = `Task group ${JSON.stringify(name)} has the count 0.`;
      const remedy = `Start an allocation with ${jobCommand("job scale", job, ` ${name} 1`)}.`;
      return empty(JobWait, { kind: "count", group: name, message, remedy });
    });
}

function endedAllocationWaits({ decision: { failures } }: Situation): JobWait[] {
  if (![...failures.values()].some(isHeldByEndedAllocations)) return [];
  const message = `The job begins no new work, because ${ENDED_ALLOCATIONS_REASON}.`;
  const remedy = "Stop the jobs that have the most of them, and wait for garbage collection or run `drover system gc`.";
  return [empty(JobWait, { kind: "namespace-memory", message, remedy })];
}

function quotaWaits({ groups, decision: { quotaShortage, failures, annotations } }: Situation): JobWait[] {
  if (!quotaShortage) return [];
  const { quota } = quotaShortage;
  return groups.flatMap(({ name }) => {
    const reasons = failures.get(name)?.quotaExhausted?.filter((reason) => reason !== ENDED_ALLOCATIONS_REASON);
    if (!reasons?.length) return [];
    const message = `Quota ${JSON.stringify(quota)} holds back task group ${JSON.stringify(name)}: ${reasons.join(", ")}.`;
    const advice = annotations.desiredTgUpdates?.[name]?.canary
      ? "Canaries need quota beside the old allocations. Update without canaries"
      : "Ask for less";
    const remedy = `${advice}, stop another job, or have the quota raised. See its usage with \`drover quota status ${quota}\`.`;
    return [empty(JobWait, { kind: "quota", group: name, message, remedy })];
  });
}

/** Explains why the scheduler has not made changes that it could make. */
function schedulerWaits(situation: Situation): JobWait[] {
  const { store, job, nowMs, slots, changing } = situation;
  const placeable = placeableIn(situation);
  const isDue = placeable > 0 || slots.some((slot) => changing.has(slot));
  if (!isDue && unplacedIn(situation) === 0) return [];
  const waiting = store
    .openEvaluationsOf(job.namespace, job.id)
    .filter(({ status, waitUntilMs }) => status === "pending" && waitUntilMs <= nowMs)
    .toSorted((left, right) => left.createIndex - right.createIndex);
  const [first] = waiting;
  if (store.schedulerConfiguration?.pauseEvalBroker && (isDue || first)) {
    const remedy = "Let them continue with `drover operator scheduler set-config -pause-eval-broker=false`.";
    return [empty(JobWait, { kind: "paused", message: "The schedulers of the region are paused.", remedy })];
  }
  if (!isDue) return [];
  if (first) {
    const message = `Evaluation ${shortId(first.id)} of the job has not been processed yet.`;
    const remedy = `The scheduler takes it as soon as it can. Look at it with \`drover eval status ${shortId(first.id)}\`.`;
    return [empty(JobWait, { kind: "evaluation", message, remedy })];
  }
  const message =
    placeable === 0
      ? "The scheduler has not looked at the latest changes yet."
      : `There is room for ${allocationsText(placeable)} now, but the scheduler has not used it yet.`;
  return [
    empty(JobWait, { kind: "scheduler", message, remedy: `Let it do so at once with ${jobCommand("job eval", job)}.` }),
  ];
}

/** Names, for each group, one earlier allocation that must end before its replacement may start. */
function predecessorWaits({ store, groups, decision, nowMs }: Situation): JobWait[] {
  const { allocations, nodes } = store;
  const predecessors = new Map(decision.withheld?.map(({ group, predecessor }) => [group, predecessor]));
  return groups.flatMap(({ name }) => {
    const slot = predecessors.get(name);
    const node = slot === undefined ? undefined : nodes.at(allocations.columns.node.get(slot));
    if (slot === undefined || node === undefined) return [];
    const id = shortId(allocations.idAt(slot));
    const message = `Allocation ${id} may still run on node ${node.name}, so \`stop_on_client_after\` holds back its replacement.`;
    const remedy = `The replacement starts when the node reports the end of the tasks, or must have stopped them. Watch them with \`drover alloc status ${id}\`.`;
    const untilMs = isSilent(node.status) ? (absenceEndMs(store, slot, nowMs) ?? null) : null;
    return [empty(JobWait, { kind: "predecessor", group: name, message, remedy, untilMs })];
  });
}

/** Explains allocations that have failed, or are unhealthy, and that the scheduler would not replace now. */
function brokenWaits({ store, job, groups, slotsOfGroup, changing }: Situation): JobWait[] {
  return groups.flatMap(({ name }) => {
    const ours = (slotsOfGroup.get(name) ?? []).filter((slot) => !changing.has(slot) && isBroken(store, slot));
    const later = ours.flatMap((slot) => replacementMs(store, slot) ?? []);
    const final = ours.filter((slot) => nextAttemptAt(store, slot) === undefined);
    const waits: JobWait[] = [];
    const delayed = ours.find((slot) => replacementMs(store, slot) !== undefined);
    if (delayed !== undefined) {
      const message = `${allocationsText(later.length)} of group ${JSON.stringify(name)} failed and will be replaced after a delay.${failureAt(store, delayed)}`;
      const untilMs = later.reduce((first, each) => Math.min(first, each), Infinity);
      const remedy = `${seeWhy(store, delayed)} The \`reschedule\` block of the group sets the delay.`;
      waits.push(empty(JobWait, { kind: "reschedule", group: name, message, remedy, untilMs }));
    }
    const [example] = final;
    if (example !== undefined) {
      const message = `${allocationsText(final.length)} of group ${JSON.stringify(name)} failed, and no attempt is left.${failureAt(store, example)}`;
      const remedy = `${seeWhy(store, example)} Correct the job, or try again with ${jobCommand("job eval -force-reschedule", job)}.`;
      waits.push(empty(JobWait, { kind: "failed", group: name, message, remedy }));
    }
    return waits;
  });
}

function seeWhy({ allocations }: Store, slot: number): string {
  return `See the details with \`drover alloc status ${shortId(allocations.idAt(slot))}\`.`;
}

/**
 * Returns the time at which a broken allocation will be replaced, or undefined if no evaluation is going to do that.
 */
function replacementMs(store: Store, slot: number): number | undefined {
  const followUp = store.evaluations.get(store.controlAt(slot).followupEvalId);
  return followUp?.status === "pending" ? followUp.waitUntilMs : undefined;
}

/** Reports one node that counts as ready without a connection, as nodes do for a while after a server has restarted. */
function connectionWaits({ store: { allocations, nodes }, slots, isConnected }: Situation): JobWait[] {
  for (const slot of slots) {
    const node = nodes.at(allocations.columns.node.get(slot));
    if (!allocations.isLiveAt(slot) || node?.status !== "ready" || isConnected(node.id)) continue;
    const message = `Node ${node.name} of allocation ${shortId(allocations.idAt(slot))} counts as ready, but is not connected. It may not have reconnected since a server restarted.`;
    const remedy = "Check that its agent runs and can reach the servers. Otherwise the node will be marked as down.";
    return [empty(JobWait, { kind: "node-connection", message, remedy })];
  }
  return [];
}

function startingWaits({ store, slots }: Situation): JobWait[] {
  const { allocations, nodes } = store;
  const starting = slots.filter((slot) => allocations.isLiveAt(slot) && allocations.clientAt(slot) === "pending");
  const [first] = starting;
  if (first === undefined) return [];
  const node = nodes.at(allocations.columns.node.get(first));
  const others = starting.length === 1 ? "" : ` In all, ${starting.length} allocations are starting.`;
  const id = shortId(allocations.idAt(first));
  const message = `Allocation ${id} has a place on node ${node?.name ?? "unknown"} but does not run yet.${others}${startObstacleAt(store, first)}`;
  const predecessor = slots.find((slot) => isAwaitedBy(store, slot, first));
  if (predecessor !== undefined) {
    const oldId = shortId(allocations.idAt(predecessor));
    const remedy = `See which of its tasks still run with \`drover alloc status ${oldId}\`.`;
    const cause = `It waits until allocation ${oldId} has ended there.`;
    return [empty(JobWait, { kind: "starting", message: `${message} ${cause}`, remedy })];
  }
  return [
    empty(JobWait, { kind: "starting", message, remedy: `See how far it is with \`drover alloc status ${id}\`.` }),
  ];
}

/** Whether the node holds back the allocation `next` until the stopped allocation `slot` has ended. */
function isAwaitedBy(store: Store, slot: number, next: number): boolean {
  const { allocations } = store;
  const { node } = allocations.columns;
  if (!isStopping(store, slot) || node.get(slot) !== node.get(next)) return false;
  if (isSystemJob(allocations.jobAt(next))) return allocations.groupAt(slot) === allocations.groupAt(next);
  return store.controlAt(slot).nextAllocation === allocations.idAt(next);
}
