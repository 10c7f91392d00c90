import { deploymentStateOf, hasEnded, isSystemJob, type Node, type TaskGroup } from "#core/model";
import {
  isBaselineAt,
  isDiskMoving,
  type JobCounts,
  type Store,
  isMigrating,
  isOutOfReach,
  isStillFailing,
  worksFromMs,
} from "#core/store";

/** The time beyond `healthy_deadline` for which a drain waits for a node to report the health of an allocation. */
const VERDICT_GRACE_MS = 60_000;

/** Says what must happen on a draining node now. */
export type NodeStep =
  /** Nothing is left on the node that would have to move. */
  | { readonly kind: "complete" }
  /** These allocations must leave at once. */
  | { readonly kind: "move"; readonly slots: readonly number[] }
  /** These allocations leave at the pace that their jobs allow. */
  | { readonly kind: "wait"; readonly slots: readonly number[] };

/**
 * Decides what happens on a draining node. After the deadline, all allocations leave. Until then, batch jobs may run to
 * completion, and system jobs leave last, because the other jobs may need them.
 */
export function nodeStep(store: Store, node: Node, nowMs: number): NodeStep {
  const { allocations, nodes } = store;
  const ignoresSystem = node.drainStrategy?.ignoreSystemJobs ?? false;
  const isLate = isOverdue(node, nowMs);
  // After the deadline, a release that has failed no longer counts, because it may never succeed.
  const hasClaims = (slot: number): boolean =>
    allocations.versionAt(slot).hasCsiVolumes &&
    store.csi.claimsOf(allocations.idAt(slot)).some(({ problem }) => !isLate || problem === "");
  // Operators switch a node off when its drain is complete, so ephemeral disks must have left it by then.
  const isBusy = (slot: number): boolean =>
    !hasEnded(allocations.clientAt(slot)) ||
    (!isLate && (isDiskMoving(store, slot) || isStillFailing(store, slot))) ||
    hasClaims(slot);
  // A disconnected node may still return and finish its part, but the drain waits for that only until the deadline.
  const isGone = node.status === "down" || (node.status === "disconnected" && isLate);
  const isLeft = (slot: number): boolean => allocations.isLiveAt(slot) || (!isGone && isBusy(slot));
  const left = allocations
    .ofNode(nodes.slotOf(node.id))
    .filter((slot) => isLeft(slot) && !(ignoresSystem && isSystemJob(allocations.jobAt(slot))));
  if (left.length === 0) return { kind: "complete" };
  // CSI plugins must keep running until they have unmounted the volumes of the other jobs. No new one starts here.
  const isPlugin = (slot: number): boolean =>
    allocations.versionAt(slot).group.tasks?.some(({ csiPluginConfig }) => csiPluginConfig) === true;
  const needsPlugins = left.some((slot) => allocations.versionAt(slot).hasCsiVolumes && !isPlugin(slot));
  const staying = left.filter((slot) => allocations.isLiveAt(slot) && !isMigrating(store, slot));
  const isLast = left.every((slot) => isSystemJob(allocations.jobAt(slot)));
  if (!isLast && !isLate) return { kind: "wait", slots: staying };
  return { kind: "move", slots: needsPlugins ? staying.filter((slot) => !isPlugin(slot)) : staying };
}

function isOverdue({ drainStrategy }: Node, nowMs: number): boolean {
  if (drainStrategy === null) return false;
  const { deadlineNs, forceDeadlineMs } = drainStrategy;
  return deadlineNs < 0 || (forceDeadlineMs > 0 && forceDeadlineMs <= nowMs);
}

type Role = "regular" | "canary" | "baseline";

/** The facts that a drain needs about a group's regular allocations, its canaries or its baseline. */
interface GroupState {
  readonly migrate: TaskGroup["migrate"];
  readonly wanted: number;
  /** The number of working allocations that are not migrating yet. */
  working: number;
  /** The number of allocations that were healthy but do not work now, and are not migrating yet. */
  down: number;
  /** The allocations on draining nodes that were healthy but do not work now. */
  readonly movableDown: number[];
  /** The working allocations on draining nodes. */
  readonly movable: number[];
  /** The unhealthy or replaced allocations on draining nodes. Nothing is lost if they leave at once. */
  readonly broken: number[];
}

/**
 * Chooses the allocations of a service that may migrate now, so that each group lacks at most `max_parallel` healthy
 * allocations. More can follow once the replacements are healthy. Canaries and baselines are counted separately,
 * because they cannot stand in for the regular allocations.
 */
export function movesOf(store: Store, { namespace, jobId }: JobCounts, nowMs: number): number[] {
  const job = store.job(namespace, jobId);
  if (job?.type !== "service" || job.stop) return [];
  const slots = store.allocations.ofJob(namespace, jobId).filter((slot) => store.allocations.isLiveAt(slot));
  const deployment = store.latestDeployment(namespace, jobId);
  const trials = store.deploymentsOf(namespace, jobId).flatMap(({ taskGroups }) => Object.values(taskGroups ?? {}));
  const canaries = new Set(trials.flatMap(({ promoted, placedCanaries }) => (promoted ? [] : (placedCanaries ?? []))));
  const groups = new Map<string, Record<Role, GroupState>>();
  for (const group of job.taskGroups ?? []) {
    const trial = deployment && deploymentStateOf(deployment, group.name);
    groups.set(group.name, {
      regular: emptyState(group, group.count),
      canary: emptyState(group, trial?.desiredCanaries ?? 0),
      baseline: emptyState(group, trial?.desiredBaselines ?? 0),
    });
  }
  for (const slot of slots) {
    const state = groups.get(store.allocations.groupAt(slot))?.[roleOf(store, slot, canaries)];
    if (state) count(store, slot, state, nowMs);
  }
  const states = [...groups.values()].flatMap((roles) => Object.values(roles));
  return states.flatMap(({ migrate, wanted, working, down, movableDown, movable, broken }) => {
    const room = working - (wanted - Math.max(1, migrate?.maxParallel ?? 1));
    // Allocations that are down move first, but not all at once, because their other tasks may still serve requests.
    const first = movableDown.slice(0, Math.max(0, room + down));
    return [...broken, ...first, ...movable.slice(0, Math.max(0, room))];
  });
}

function roleOf(store: Store, slot: number, canaryIds: ReadonlySet<string>): Role {
  if (isBaselineAt(store, slot)) return "baseline";
  return canaryIds.has(store.allocations.idAt(slot)) ? "canary" : "regular";
}

function emptyState({ migrate }: TaskGroup, wanted: number): GroupState {
  return { migrate, wanted, working: 0, down: 0, movableDown: [], movable: [], broken: [] };
}

/**
 * Whether a running allocation counts as healthy because its node will never judge it: its health is set by hand, or it
 * began under an earlier version of Drover. A node reports an unhealthy allocation only after `healthy_deadline`, so
 * the end of that deadline alone is not enough.
 */
function isTrusted({ allocations }: Store, slot: number, { migrate }: GroupState, nowMs: number): boolean {
  const { deployment, createTimeMs } = allocations.columns;
  const isDeployed = allocations.deployments.at(deployment.get(slot)) !== "";
  const update = isDeployed ? allocations.versionAt(slot).group.update : null;
  if (allocations.clientAt(slot) !== "running" || (update && update.healthCheck !== "manual")) return false;
  return createTimeMs.get(slot) + (migrate?.healthyDeadlineNs ?? 0) / 1e6 + VERDICT_GRACE_MS <= nowMs;
}

/** Adds an allocation to the state of its group. */
function count(store: Store, slot: number, state: GroupState, nowMs: number): void {
  const { allocations, nodes } = store;
  const { columns } = allocations;
  const isDraining = nodes.draining.has(columns.node.get(slot));
  if (isDraining && isMigrating(store, slot)) return;
  if (columns.isReplaced.get(slot) === 1) {
    if (isDraining) state.broken.push(slot);
    return;
  }
  // An allocation on a silent node makes no room for others, but it must be able to leave if that node is drained.
  const isAway = isOutOfReach(store, slot);
  if (isAway && !isDraining) return;
  const health = allocations.healthAt(slot);
  const wasHealthy = health === "healthy" || (health === "undecided" && isTrusted(store, slot, state, nowMs));
  const isWorking = wasHealthy && !isAway && worksFromMs(store, slot, state.migrate?.minHealthyTimeNs) <= nowMs;
  if (isWorking) state.working++;
  else if (wasHealthy) state.down++;
  if (!isDraining) return;
  if (isWorking) state.movable.push(slot);
  else if (wasHealthy) state.movableDown.push(slot);
  else if (health === "unhealthy") state.broken.push(slot);
}
