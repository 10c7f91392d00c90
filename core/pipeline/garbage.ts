import {
  type Deployment,
  deploymentStateOf,
  type Evaluation,
  type EvaluationTrigger,
  hasEnded,
  isBatchJob,
  isDeploymentActive,
  isDeploymentOf,
  isEvaluationOver,
  isParent,
  isSilent,
  type Job,
  type Node,
} from "#core/model";
import { predecessorFinder } from "#core/scheduler";
import {
  finishedWorkFinder,
  hasFinishedBeforeStop,
  isBroken,
  isDiskAwaited,
  isNodeLost,
  mayStillRun,
  rowKey,
  type Store,
} from "#core/store";

/** The minimum age at which finished rows may be removed. A forced collection uses zero. */
export interface GarbageRules {
  readonly evaluationAgeMs: number;
  readonly batchEvaluationAgeMs: number;
  readonly jobAgeMs: number;
  readonly nodeAgeMs: number;
  readonly deploymentAgeMs: number;
}

export interface Garbage {
  readonly evaluationIds: readonly string[];
  readonly allocationIds: readonly string[];
  readonly jobs: readonly { readonly namespace: string; readonly id: string; readonly modifyIndex: number }[];
  readonly nodeIds: readonly string[];
  readonly deploymentIds: readonly string[];
}

/**
 * The number of rows after which the search pauses. Allocations count too, because one evaluation may have thousands.
 */
const ROWS_PER_STEP = 500;
/** The maximum number of finished, node-triggered evaluations that are kept for each job. */
const NODE_EVALUATIONS_MAX = 10;
/** `NODE_EVALUATIONS_MAX` does not apply to evaluations younger than this, because a command may be monitoring them. */
const FOLLOWED_MS = 60_000;
/** A silent node has this long to report its lost sysbatch work, even if the collection is forced. */
const RESULT_WAIT_MS = 24 * 3_600_000;
/** The maximum number of evaluations that a sysbatch job keeps only as the record of its work on removed nodes. */
const DEPARTED_EVALUATIONS_MAX = 1_000;
const nodeTriggers = new Set<EvaluationTrigger>([
  "node-update",
  "queued-allocs",
  "reconnect",
  "max-disconnect-timeout",
]);

/**
 * Finds the rows that may be removed at `nowMs`: dead jobs with everything that belongs to them, ended evaluations with
 * their allocations, ended deployments, and nodes that are down. The search pauses at every `yield`, so that a large
 * state does not block the server. The state may change during a pause, so every row must be checked again when it is
 * removed.
 */
export function* findGarbage(
  store: Store,
  rules: GarbageRules,
  nowMs: number,
): Generator<undefined, Garbage, undefined> {
  const { allocations } = store;
  const isStepOver = stepCounter();
  const jobs: Garbage["jobs"][number][] = [];
  const gone = new Set<string>();
  for (const job of store.jobs.clone().values()) {
    if (isStepOver(1)) yield;
    if (!isCollectableJob(store, job, rules, nowMs)) continue;
    jobs.push({ namespace: job.namespace, id: job.id, modifyIndex: job.modifyIndex });
    gone.add(rowKey(job.namespace, job.id));
  }
  const evaluationIds = new Set<string>();
  // This is an array, because a set of a million ids would block the server each time it is resized.
  const allocationIds: string[] = [];
  const surplusAfter = surplusFinder(store, nowMs);
  const departedSurplusAfter = newestKeeper(DEPARTED_EVALUATIONS_MAX);
  const isPredecessor = predecessorFinder(store, nowMs);
  let slots: readonly number[] = [];
  for (const evaluation of store.evaluations.clone().values()) {
    if (isStepOver(1 + slots.length)) yield;
    slots = allocations.ofEvaluation(evaluation.id);
    const belongsToGone = gone.has(rowKey(evaluation.namespace, evaluation.jobId));
    const isOld = belongsToGone || isCollectableEvaluation(store, evaluation, slots, rules, nowMs, isPredecessor);
    const isRecord = isOld && !belongsToGone && recordsWork(store, evaluation, slots);
    const garbage = isRecord ? departedSurplusAfter(evaluation) : isOld ? evaluation : surplusAfter(evaluation, slots);
    if (!garbage) continue;
    evaluationIds.add(garbage.id);
    for (const slot of allocations.ofEvaluation(garbage.id)) allocationIds.push(allocations.idAt(slot));
  }
  const deploymentIds: string[] = [];
  for (const deployment of store.deployments.clone().values()) {
    if (isStepOver(1)) yield;
    const belongsToGone = gone.has(rowKey(deployment.namespace, deployment.jobId));
    if (belongsToGone || isCollectableDeployment(store, deployment, rules, nowMs)) deploymentIds.push(deployment.id);
  }
  const nodeIds: string[] = [];
  // A silent node may still write to its CSI volumes. Removing it would free its claims for a second writer.
  const claimants = new Set(Array.from(store.csi.claims.values(), ({ nodeId }) => nodeId));
  for (const node of store.nodes.values()) {
    if (isStepOver(1 + (node.status === "down" ? allocations.ofNode(store.nodes.slotOf(node.id)).length : 0))) yield;
    if (!claimants.has(node.id) && isCollectableNode(store, node, rules, nowMs, evaluationIds)) nodeIds.push(node.id);
  }
  return { jobs, evaluationIds: [...evaluationIds], allocationIds, nodeIds, deploymentIds };
}

/**
 * Finds the node-triggered evaluations that exceed `NODE_EVALUATIONS_MAX`. An age limit alone does not bound their
 * number, because a flapping node keeps triggering them. Call the returned function with every evaluation and its
 * allocations. Whenever a job has one too many, the function returns the oldest.
 */
function surplusFinder(
  store: Store,
  nowMs: number,
): (evaluation: Evaluation, slots: readonly number[]) => Evaluation | undefined {
  const oldestAfter = newestKeeper(NODE_EVALUATIONS_MAX);
  return (evaluation, slots) => {
    if (!nodeTriggers.has(evaluation.triggeredBy) || !isEvaluationOver(evaluation)) return undefined;
    if (evaluation.modifyTimeMs > nowMs - FOLLOWED_MS || !slots.every((slot) => isSuperseded(store, slot)))
      return undefined;
    return oldestAfter(evaluation);
  };
}

/** Returns a function that keeps the newest `count` evaluations of each job, and returns the one that has to make room. */
function newestKeeper(count: number): (evaluation: Evaluation) => Evaluation | undefined {
  const newest = new Map<string, Evaluation[]>();
  return (evaluation) => {
    const key = rowKey(evaluation.namespace, evaluation.jobId);
    const kept = newest.get(key) ?? [];
    newest.set(key, kept);
    kept.splice(kept.findLastIndex(({ modifyIndex }) => modifyIndex >= evaluation.modifyIndex) + 1, 0, evaluation);
    return kept.length > count ? kept.pop() : undefined;
  };
}

/** Whether an evaluation has placed sysbatch work that is finished. A removed node may return, and must not repeat it. */
function recordsWork(store: Store, { namespace, jobId }: Evaluation, slots: readonly number[]): boolean {
  const job = store.job(namespace, jobId);
  return job?.type === "sysbatch" && !job.stop && slots.some(finishedWorkFinder(store, job));
}

/** Whether an allocation was stopped and no longer matters. A failed one still matters for diagnosis. */
function isSuperseded(store: Store, slot: number): boolean {
  const { allocations } = store;
  const client = allocations.clientAt(slot);
  if (allocations.desiredAt(slot) === "run" || !hasEnded(client) || client === "failed") return false;
  if (allocations.columns.isReplaced.get(slot) === 0 && allocations.jobAt(slot).type !== "system") return false;
  return !isDiskAwaited(store, slot) && !hasFinishedBeforeStop(store, slot) && !provesPlacement(store, slot);
}

/**
 * Whether an allocation shows that an active deployment has lost all that it had placed in a group. Without it, the
 * next placement would count as the first, and would extend the progress deadline.
 */
function provesPlacement({ allocations, deployments }: Store, slot: number): boolean {
  const deployment = deployments.get(allocations.deployments.at(allocations.columns.deployment.get(slot)));
  if (!deployment || !isDeploymentActive(deployment)) return false;
  return deploymentStateOf(deployment, allocations.groupAt(slot))?.placedAllocs === 0;
}

/** Returns a function that counts rows, and returns true each time the count reaches `ROWS_PER_STEP`. */
function stepCounter(): (rows: number) => boolean {
  let count = 0;
  return (rows) => {
    count += rows;
    if (count < ROWS_PER_STEP) return false;
    count = 0;
    return true;
  };
}

/**
 * Whether a dead job is still wanted. A service never finishes: it is dead because it was scaled to zero or because its
 * allocations have failed, and somebody may scale or revert it. A batch job at zero waits for its autoscaler.
 */
function mayRunAgain({ namespaces }: Store, job: Job): boolean {
  if (job.stop || job.parentId !== "") return false;
  if (job.namespace !== "default" && !namespaces.get(job.namespace)) return false;
  return job.type === "service" || (job.taskGroups ?? []).some(({ count, scaling }) => count === 0 && scaling?.enabled);
}

/**
 * Whether the tasks of a stopped or lost allocation may not have ended yet. If it were removed, the drain of its node
 * would seem complete, and nothing would show what its replacement waits for.
 */
function isEndAwaited(store: Store, slot: number, nowMs: number): boolean {
  if (mayStillRun(store, slot, nowMs) || isResultAwaited(store, slot, nowMs)) return true;
  return store.allocations.clientAt(slot) === "running" && !isNodeLost(store, slot);
}

/** Whether a silent node may still finish lost sysbatch work. No other node can do that work in its place. */
function isResultAwaited(store: Store, slot: number, nowMs: number): boolean {
  const { allocations, nodes } = store;
  const { type, namespace, id } = allocations.jobAt(slot);
  if (type !== "sysbatch" || allocations.clientAt(slot) !== "lost") return false;
  const node = nodes.at(allocations.columns.node.get(slot));
  const isWanted = store.job(namespace, id)?.stop === false;
  return (
    isWanted && node !== undefined && isSilent(node.status) && node.statusUpdatedAt * 1000 > nowMs - RESULT_WAIT_MS
  );
}

function isCollectableJob(store: Store, job: Job, rules: GarbageRules, nowMs: number): boolean {
  if (job.status !== "dead" || job.submitTimeMs > nowMs - rules.jobAgeMs) return false;
  if (isParent(job) && !job.stop) return false;
  if (mayRunAgain(store, job)) return false;
  const counts = store.allocations.countsOf(job.namespace, job.id);
  if (counts && (counts.liveAllocations > 0 || counts.openEvaluations > 0)) return false;
  if (store.versionsOf(job.namespace, job.id).some((version) => version.versionTag !== null)) return false;
  if (store.allocations.ofJob(job.namespace, job.id).some((slot) => isEndAwaited(store, slot, nowMs))) return false;
  const evaluations = store.evaluationsOf(job.namespace, job.id);
  // Node evaluations that placed nothing are ignored. Every node change evaluates all sysbatch jobs, so in a busy
  // region such a job would otherwise always have a recent evaluation, and would never be collected.
  const isIdle = ({ id, triggeredBy }: Evaluation): boolean =>
    triggeredBy === "node-update" && store.allocations.ofEvaluation(id).length === 0;
  return evaluations.every((each) => each.modifyTimeMs <= nowMs - rules.evaluationAgeMs || isIdle(each));
}

/**
 * Whether a finished evaluation and its allocations may be removed. The evaluations of a batch job that is not dead are
 * kept, because their allocations record the work that is already done. A dead job can still be evaluated, so its
 * completed allocations are kept as long as the job exists. The exception is a sysbatch allocation whose node has been
 * removed, to which `DEPARTED_EVALUATIONS_MAX` applies.
 *
 * Failed allocations that nothing has replaced are kept too. Without them, the job would seem to lack allocations, and
 * would get new ones although its `reschedule` block allows no further attempt. An allocation whose ephemeral disk has
 * yet to be handed on is also kept, because its node would delete the files if it were removed. So is one whose
 * replacement waits for room, because the scheduler derives the replacement from it.
 */
function isCollectableEvaluation(
  store: Store,
  evaluation: Evaluation,
  slots: readonly number[],
  rules: GarbageRules,
  nowMs: number,
  isPredecessor: (job: Job, slot: number) => boolean,
): boolean {
  const isBatch = isBatchJob(evaluation);
  const ageMs = isBatch ? rules.batchEvaluationAgeMs : rules.evaluationAgeMs;
  if (!isEvaluationOver(evaluation) || evaluation.modifyTimeMs > nowMs - ageMs) return false;
  const job = store.job(evaluation.namespace, evaluation.jobId);
  if (isBatch && job && !job.stop && job.status !== "dead") return false;
  const isDone = job && !job.stop ? finishedWorkFinder(store, job) : () => false;
  const hasNode = (slot: number): boolean => store.nodes.at(store.allocations.columns.node.get(slot)) !== undefined;
  const isNeeded = (slot: number): boolean =>
    (isDone(slot) && (job?.type === "batch" || hasNode(slot))) ||
    store.allocations.isLiveAt(slot) ||
    isEndAwaited(store, slot, nowMs) ||
    isDiskAwaited(store, slot) ||
    provesPlacement(store, slot) ||
    (job !== undefined && !job.stop && (isBroken(store, slot) || isPredecessor(job, slot)));
  return !slots.some(isNeeded);
}

/**
 * An ended deployment is kept as long as an allocation refers to it. It is also kept until its job changes,
 * because the scheduler would otherwise roll out the same version again.
 */
function isCollectableDeployment(store: Store, deployment: Deployment, rules: GarbageRules, nowMs: number): boolean {
  if (isDeploymentActive(deployment) || deployment.modifyTimeMs > nowMs - rules.deploymentAgeMs) return false;
  const job = store.job(deployment.namespace, deployment.jobId);
  if (job !== undefined && isDeploymentOf(deployment, job)) return false;
  return store.allocations.deployments.find(deployment.id) === undefined;
}

/**
 * A node may be removed if no allocations on it would remain after the evaluations in `leaving` are gone.
 * Completed sysbatch allocations do not count: they are kept as long as their job exists, so no node on which that job
 * ever ran could be removed.
 */
function isCollectableNode(
  store: Store,
  node: Node,
  rules: GarbageRules,
  nowMs: number,
  leaving: ReadonlySet<string>,
): boolean {
  if (node.status !== "down" || node.statusUpdatedAt * 1000 > nowMs - rules.nodeAgeMs) return false;
  const { allocations } = store;
  const isCompletedSysbatch = (slot: number): boolean =>
    allocations.jobAt(slot).type === "sysbatch" && allocations.clientAt(slot) === "complete";
  const slots = allocations.ofNode(store.nodes.slotOf(node.id));
  return slots.every((slot) => leaving.has(allocations.evaluationAt(slot)) || isCompletedSysbatch(slot));
}
