import {
  type DeploymentState,
  deploymentStateOf,
  isDeploymentActive,
  type Job,
  type TaskGroup,
  type UpdateStrategy,
} from "#core/model";
import { groupOf, type Store } from "#core/store";
import type { Moment } from "./reschedule.ts";
import { hasRollout, type Rollout, undecided } from "./rollout.ts";
import { staggerEnds } from "./stagger.ts";

/** The changes that the rollout of a system job allows in a group now. */
export interface SystemPace {
  /** The number of nodes on which the new version may replace an old allocation. */
  readonly replaceable: number;
  /** The number of canaries that the group should have. If it is not zero, all replacements are canaries. */
  readonly canaries: number;
  /** False while the rollout waits for a promotion, is paused, or has failed. */
  readonly isProceeding: boolean;
  /** Whether nodes without an allocation get one. */
  readonly mayGrow: boolean;
  /** The version that nodes without an allocation get while the rollout is held back. */
  readonly earlierVersion: Job | undefined;
  /** The canaries of a failed rollout and of those before it, whose nodes return to `earlierVersion`. */
  readonly withdrawn: readonly number[];
  /** The number of allocations that belong to the deployment and count towards its total. */
  readonly members: number;
  /** The time of the next step of the rollout, if only `stagger` delays that step. */
  readonly nextStepMs?: number | undefined;
}

interface Subject {
  readonly store: Store;
  readonly job: Job;
  readonly group: TaskGroup;
  readonly slots: readonly number[];
  readonly candidates: ReadonlySet<number>;
  readonly moment: Moment;
  readonly rollout: Rollout | undefined;
}

/** The slots of a group's allocations, grouped by how the new version affects them. */
interface Standing {
  /** The allocations that run the new version. */
  readonly current: readonly number[];
  /** The allocations whose nodes cannot be reached. */
  readonly away: readonly number[];
  readonly inPlace: readonly number[];
  /** The allocations that the new version has to replace. */
  readonly due: readonly number[];
}

const unlimited: SystemPace = {
  replaceable: Infinity,
  canaries: 0,
  isProceeding: true,
  mayGrow: true,
  earlierVersion: undefined,
  withdrawn: [],
  members: 0,
};

export function systemPaceOf(subject: Subject, now: Standing): SystemPace {
  const { store, job, group, candidates, moment, rollout } = subject;
  if (!rollout || !group.update || !hasRollout(job, group)) return unlimited;
  const { allocations } = store;
  const { deployment } = rollout;
  // After a successful rollout, nodes that have missed it get the new version at once.
  if (deployment?.status === "successful") return unlimited;
  // The deployment does not track a group that had no node at first. Such a group is updated all at once, because
  // nothing would trigger a second batch.
  if (deployment?.status === "running" && !deploymentStateOf(deployment, group.name)) return unlimited;
  const isHealthy = (slot: number): boolean => allocations.healthAt(slot) === "healthy";
  // The rollout does not wait for a node that is away.
  const members = [...now.current, ...now.away.filter(isHealthy)].filter(
    (slot) => allocations.columns.deployment.get(slot) === rollout.number,
  );
  const placed = members.filter((slot) => rollout.canaries.has(slot));
  const canaries = deployment
    ? remainingCanaries(deploymentStateOf(deployment, group.name), placed.length + now.due.length)
    : firstCanaries(group.update, rollout.beginsRevert ? 0 : now.due.length);
  const isOver = deployment !== undefined && !isDeploymentActive(deployment);
  const isPaused = deployment?.status === "paused";
  if (canaries === 0 && !isOver && !isPaused) {
    const busy = undecided(store, rollout, now.current) + now.inPlace.filter((slot) => !isHealthy(slot)).length;
    const ends = staggerEnds(store, group.update, members.filter(isHealthy), moment.nowMs);
    const replaceable = Math.max(0, group.update.maxParallel - busy - ends.length);
    const nextStepMs = now.due.length > replaceable ? ends[0] : undefined;
    return { ...unlimited, members: members.length, replaceable, nextStepMs };
  }
  const earlierVersion = earlierVersionOf(subject, now.due);
  const abandoned = now.due.filter((slot) => rollout.canaries.has(slot) && allocations.desiredAt(slot) === "run");
  const isReachable = (slot: number): boolean => candidates.has(allocations.columns.node.get(slot));
  return {
    replaceable: isOver || isPaused ? 0 : Math.max(0, canaries - placed.length),
    canaries,
    isProceeding: false,
    mayGrow: !isPaused || earlierVersion !== undefined,
    earlierVersion,
    withdrawn: isOver && earlierVersion ? [...placed, ...abandoned].filter(isReachable) : [],
    members: members.length,
  };
}

/** Returns the initial number of canaries. For a system job, `canary` is a percentage of the nodes that change. */
function firstCanaries({ canary, maxParallel }: UpdateStrategy, changing: number): number {
  return Math.min(maxParallel, changing, Math.ceil((canary * changing) / 100));
}

/**
 * Returns the number of canaries that an existing deployment needs, which is 0 after the promotion. Until then, the
 * number is capped by the nodes that are left for canaries, but the cap is at least 1.
 */
function remainingCanaries(state: DeploymentState | undefined, nodes: number): number {
  return !state || state.promoted ? 0 : Math.min(state.desiredCanaries, Math.max(1, nodes));
}

/**
 * Returns the version to run while the rollout is held back. It is one that the old allocations run, preferably a
 * stable one. If all of them were replaced or their nodes are away, it is the latest version that reached every node,
 * or else the latest that was healthy on any node. Unpromoted canaries do not count.
 * A group that this version did not run has nothing to return to.
 */
function earlierVersionOf({ store, job, group, slots, rollout }: Subject, old: readonly number[]): Job | undefined {
  const { allocations } = store;
  const earlier = store.versionsOf(job.namespace, job.id).filter(({ version, stop }) => version < job.version && !stop);
  const runBy = (some: readonly number[]): Job[] => {
    const regular = some.filter((slot) => !rollout?.canaries.has(slot));
    const numbers = new Set(regular.map((slot) => allocations.jobAt(slot).version));
    return earlier.filter(({ version }) => numbers.has(version));
  };
  const running = runBy(old);
  if (running.length > 0) return running.find(({ stable }) => stable) ?? running[0];
  const last =
    earlier.find(hasReachedAllNodes) ?? runBy(slots.filter((slot) => allocations.healthAt(slot) === "healthy"))[0];
  return last && (groupOf(last, group.name)?.count ?? 0) > 0 ? last : undefined;
}

/** A version without a rollout replaces all allocations at once, but never becomes stable. */
function hasReachedAllNodes(job: Job): boolean {
  return job.stable || !(job.taskGroups ?? []).some((group) => hasRollout(job, group));
}
