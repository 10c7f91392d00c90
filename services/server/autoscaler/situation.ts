/** Reads from the state what the autoscaler must know about a group. */
import type { Situation } from "#core/autoscaler";
import { ownMember } from "#core/base";
import { isDeploymentActive, isDeploymentOf, isParent, type Job, type ScalingEvent, type TaskGroup } from "#core/model";
import type { Store } from "#core/store";

/** The Nomad Autoscaler puts this key into the metadata of its events. */
const RIVAL_MARK = "nomad_policy_id";
const RIVAL_MS = 24 * 3_600_000;
/** An event that is further in the future was dated by a wrong clock, and starts no cooldown. */
const AHEAD_MAX_MS = 60_000;

export function eventsOf(store: Store, { namespace, id }: Job, group: string): readonly ScalingEvent[] {
  return ownMember(store.scalingEventsOf(namespace, id)?.groups ?? {}, group) ?? [];
}

/** Says why the group belongs to another autoscaler, if one has recently changed its count. */
export function rivalIn(events: readonly ScalingEvent[], nowMs: number): string | undefined {
  const event = events.find(({ count, meta }) => count !== null && meta?.[RIVAL_MARK] !== undefined);
  if (!event || nowMs - event.timeMs >= RIVAL_MS) return undefined;
  return 'another autoscaler has scaled the group in the last 24 hours; to take over, write autoscaler = "builtin" in the policy';
}

export function situationOf(store: Store, job: Job, group: TaskGroup, nowMs: number): Situation {
  const counts = store.allocations.countsOf(job.namespace, job.id)?.groups.get(group.name);
  const scaled = eventsOf(store, job, group.name).find(({ count }) => count !== null);
  const running = counts?.of("run", "running") ?? 0;
  return {
    count: group.count,
    min: group.scaling?.min ?? group.count,
    max: group.scaling?.max ?? group.count,
    running,
    disconnected: Math.max(0, Math.min(counts?.of("run", "unknown") ?? 0, group.count - running)),
    starting: counts?.of("run", "pending") ?? 0,
    sinceScaledMs: scaled && scaled.timeMs < nowMs + AHEAD_MAX_MS ? Math.max(0, nowMs - scaled.timeMs) : Infinity,
    quotaMax: (counts?.live ?? 0) + roomInQuota(store, job, group),
    hold: holdOf(store, job),
  };
}

function roomInQuota(store: Store, job: Job, group: TaskGroup): number {
  const quota = isParent(job) ? undefined : store.quotas.of(job.namespace);
  const rooms = quota?.chargeOf(job, group).map((charge, at) => {
    const free = (quota.meters[at]?.limit ?? Infinity) - (quota.used[at] ?? 0);
    return charge === 0 ? Infinity : Math.max(0, Math.floor(free / charge));
  });
  return Math.min(...(rooms ?? []));
}

/** A new count is a new version of the job, which would replace or repeat the rollout of another version. */
export function holdOf(store: Store, job: Job): string | undefined {
  const { namespace, id } = job;
  const latest = store.latestDeployment(namespace, id);
  const regional = store.rollouts.deploymentOf(namespace, id);
  // This status does not end by itself if another region has failed.
  if (regional?.status === "blocked")
    return "the deployment of the job waits for other regions; if one has failed, end the wait with `drover deployment unblock`";
  if ([latest, regional].some((each) => each && isDeploymentActive(each))) return "a deployment of the job is active";
  if (store.rollouts.hasPromised(namespace, id)) return "the regions of the job are agreeing on a new version";
  if (latest?.status !== "failed" || !isDeploymentOf(latest, job)) return undefined;
  const { allocations } = store;
  const isOld = (slot: number): boolean =>
    allocations.isLiveAt(slot) && allocations.jobAt(slot).version !== job.version;
  if (!allocations.ofJob(namespace, id).some(isOld)) return undefined;
  return "the last deployment has failed, and scaling would repeat it; revert the job or run a corrected version";
}
