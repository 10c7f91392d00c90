import { Prng } from "#core/base";
import {
  type GroupExplanation,
  isHeldByQuotaAlone,
  isSystemJob,
  type Job,
  JobExplanation,
  type JobWait,
  MAX_RUN_EXCEEDED,
  newEvaluation,
  type TaskGroup,
} from "#core/model";
import { empty } from "#core/schema";
import { type Decision, filterInSteps, Prospects, scheduleInSteps } from "#core/scheduler";
import { readAllocationStub, type Store } from "#core/store";
import { explainNodes } from "./nodes.ts";
import { allocationsText, type Situation, unplacedIn } from "./situation.ts";
import { failedLaunchOf, fullNamespaceWaitOf, idleWaitOf, waitsOf } from "./waits.ts";

/** An answer explains at most this many groups, and counts the others. */
const GROUPS_MAX = 10;
/** An answer describes at most this many nodes, and counts the others. */
const NODES_MAX = 100;
/** A placeholder id for the evaluation of the dry run. It is never shown. */
const NO_ID = "00000000-0000-0000-0000-000000000000";

const BROKEN = "The job has allocations that are unhealthy or have failed.";
/** The summaries for a job that is not well although enough allocations count as running. The first match applies. */
const TROUBLES: readonly (readonly [JobWait["kind"], string])[] = [
  ["node-connection", "The job was last reported as running, but a node is not connected."],
  ["task-paused", "The job has paused tasks."],
  ["task-restart", "The job has a task that has exited."],
  ["check", "The job runs, but a check does not pass."],
  ["reschedule", BROKEN],
  ["failed", BROKEN],
];

type Steps<T> = Generator<undefined, T, undefined>;

/** The part of a job that a caller asks about. */
export interface ExplainScope {
  /** The only task group to explain, or undefined for all groups. */
  readonly group: TaskGroup | undefined;
  /** The slot of the only node to explain, or undefined for all nodes. */
  readonly node: number | undefined;
  /** Whether a node is connected. Only the leader knows that. */
  readonly isConnected?: ((nodeId: string) => boolean) | undefined;
  /** The memory that the jobs of all namespaces may use together. */
  readonly jobBytesMax?: number | undefined;
}

/**
 * Explains why a job is not fully running, in steps of about a millisecond. It does a dry run of the scheduler, and
 * then lists the obstacles on each node. The caller must call `Store.hold`, so that no slot is reused between the
 * steps.
 */
export function* explainJob(store: Store, job: Job, scope: ExplainScope, nowMs: number): Steps<JobExplanation> {
  const known = { jobId: job.id, namespace: job.namespace };
  const idle = fullNamespaceWaitOf(store, job, scope.jobBytesMax) ?? idleWaitOf(store, job, nowMs);
  if (idle) {
    const failed = job.stop ? undefined : failedLaunchOf(store, job);
    const summary = failed ? `${idle.message} ${failed.message}` : idle.message;
    return empty(JobExplanation, { ...known, summary, waits: failed ? [idle, failed] : [idle], groups: [] });
  }
  const situation = yield* situationOf(store, job, scope, nowMs);
  const waits = yield* waitsOf(situation);
  const chosen = situation.groups.filter((group) => isExplained(situation, group, scope));
  const groups = chosen.length === 0 ? [] : yield* explainGroups(situation, chosen.slice(0, GROUPS_MAX), scope);
  const omittedGroups = chosen.length - groups.length;
  return { ...known, summary: yield* summaryOf(situation, waits), waits, groups, omittedGroups };
}

/** Explains the groups that a dry run could not place. The job need not be registered. */
export function* explainPlan(store: Store, job: Job, decision: Decision): Steps<GroupExplanation[]> {
  const groups = (job.taskGroups ?? [])
    .filter(({ name }) => decision.failures.has(name) && !isHeldByQuotaAlone(decision.failures.get(name)))
    .slice(0, GROUPS_MAX);
  if (groups.length === 0) return [];
  return yield* explainGroups({ store, job, decision }, groups, { group: undefined, node: undefined });
}

function* explainGroups(
  { store, job, decision }: Pick<Situation, "store" | "job" | "decision">,
  groups: readonly TaskGroup[],
  { node }: ExplainScope,
): Steps<GroupExplanation[]> {
  yield;
  const prospects = new Prospects(store, job, decision);
  const explained: GroupExplanation[] = [];
  for (const group of groups) {
    const nodesMax = Math.ceil(NODES_MAX / groups.length);
    const search = { store, job, group, obstaclesOf: prospects.forGroup(group), node, nodesMax };
    explained.push(yield* explainNodes(search, decision.queued.get(group.name) ?? 0));
  }
  return explained;
}

function* situationOf(store: Store, job: Job, scope: ExplainScope, nowMs: number): Steps<Situation> {
  const { group, isConnected = () => true } = scope;
  const evaluation = newEvaluation(job, "job-register", { id: NO_ID, nowMs });
  const decision = yield* scheduleInSteps(evaluation, { store, nowMs, random: new Prng(1) });
  yield;
  const groups = group ? [group] : (job.taskGroups ?? []);
  const slotsOfGroup = new Map(groups.map(({ name }): [string, number[]] => [name, []]));
  for (const slot of store.allocations.ofJob(job.namespace, job.id))
    slotsOfGroup.get(store.allocations.groupAt(slot))?.push(slot);
  const slots = [...slotsOfGroup.values()].flat();
  const changing = new Set([...decision.stopped.map(({ slot }) => slot), ...decision.moved]);
  return { store, job, groups, slots, slotsOfGroup, decision, changing, nowMs, isConnected };
}

/**
 * Whether to examine the nodes for a group. That is needed if the group has unplaced allocations, if the caller names a
 * node, or if a system job runs on no node.
 */
function isExplained(situation: Situation, { name, count }: TaskGroup, { node }: ExplainScope): boolean {
  const { store, job, decision, slotsOfGroup } = situation;
  if (node === undefined && isHeldByQuotaAlone(decision.failures.get(name))) return false;
  if (node !== undefined || (decision.queued.get(name) ?? 0) > 0) return true;
  if (!isSystemJob(job) || count === 0 || decision.placed.some(({ group }) => group.name === name)) return false;
  return !slotsOfGroup.get(name)?.some((slot) => store.allocations.desiredAt(slot) === "run");
}

/** Summarises the state of the job in one sentence. */
function* summaryOf(situation: Situation, waits: readonly JobWait[]): Steps<string> {
  const { store, job, groups, slots } = situation;
  const { allocations } = store;
  const wantedSlots = slots.filter((slot) => allocations.desiredAt(slot) === "run");
  const running = wantedSlots.filter((slot) => allocations.clientAt(slot) === "running").length;
  const complete = wantedSlots.filter((slot) => allocations.clientAt(slot) === "complete").length;
  const unplaced = unplacedIn(situation);
  const wanted = isSystemJob(job) ? wantedSlots.length + unplaced : groups.reduce((sum, { count }) => sum + count, 0);
  if (wanted === 1 && unplaced === 1) return "The only allocation has no place.";
  if (unplaced > 0) return `${unplaced} of ${allocationsText(wanted)} ${unplaced === 1 ? "has" : "have"} no place.`;
  if (wanted === 0) return isSystemJob(job) ? "No node may run the job now." : "The job asks for no allocations.";
  if (job.type !== "service" && complete > 0 && complete >= wanted) return yield* endSummaryOf(store, wantedSlots);
  const trouble = TROUBLES.find(([kind]) => waits.some((wait) => wait.kind === kind));
  if (running >= wanted && trouble) return trouble[1];
  if (wanted === 1) return running === 1 ? "The only allocation runs." : "The only allocation does not run.";
  if (running >= wanted)
    return `All ${allocationsText(wanted)} run${waits.length === 0 ? "" : ", but changes are still to come"}.`;
  const others =
    complete === 0 || job.type === "service" ? "" : `, and ${complete} ${complete === 1 ? "is" : "are"} complete`;
  return `${running} of ${allocationsText(wanted)} ${running === 1 ? "runs" : "run"}${others}.`;
}

/** An allocation that was stopped at its time limit has the status `complete`, although its work is not done. */
function* endSummaryOf(store: Store, slots: readonly number[]): Steps<string> {
  const isCutShort = (slot: number): boolean =>
    store.allocations.versionAt(slot).group.maxRunDurationNs !== null &&
    readAllocationStub(store, slot, { resources: false, taskStates: false }).clientDescription === MAX_RUN_EXCEEDED;
  const count = (yield* filterInSteps(slots, isCutShort)).length;
  if (count === 0) return "The job is complete.";
  const stopped = count === 1 ? "was stopped at its" : "were stopped at their";
  return `The job has ended, but ${allocationsText(count)} ${stopped} max_run_duration.`;
}
