import { type Job, jobStatuses } from "#core/model";
import type { Store } from "#core/store";
import { jobLabels, type LabelsOf, type Reading, reading, type Telemetry, weightOf } from "#core/telemetry";
import type { Membership } from "#server/membership";

const SUMMARY_COUNTS = ["queued", "starting", "running", "complete", "failed", "lost", "unknown"] as const;

/** Reads the gauges that describe the whole region. Only the leader publishes them, so that sums count nothing twice. */
export function* regionGauges(
  store: Store,
  autopilot: Pick<Membership["autopilot"], "health">,
  settings: Telemetry["settings"],
): Generator<Reading | undefined> {
  const health = autopilot.health();
  if (health.ok) {
    yield reading("nomad.nomad.autopilot.healthy", Number(health.value.isHealthy));
    yield reading("nomad.nomad.autopilot.failure_tolerance", health.value.failureTolerance);
  }
  yield reading("drover.deployments.active", store.activeDeployments.size);
  const locked = [...store.variables.locked()];
  const expired = locked.filter(({ lock }) => lock?.isExpired).length;
  yield reading("nomad.variables.locks.ttl_timer.num", locked.length - expired);
  yield reading("nomad.variables.locks.delay_timer.num", expired);
  yield* nodeGauges(store);
  yield* jobGauges(store, !settings.disable_dispatched_job_summary_metrics);
  if (!settings.disable_quota_utilization_metrics) yield* quotaGauges(store);
}

function* nodeGauges(store: Store): Generator<Reading | undefined> {
  const kinds = new Map<string, { readonly labels: LabelsOf<"drover.nodes">; count: number }>();
  const nodes = [...store.nodes.values()];
  let watched = 0;
  for (const { nodePool, status, schedulingEligibility: eligibility } of nodes) {
    const key = `${status} ${eligibility} ${nodePool}`;
    const kind = kinds.get(key) ?? { labels: { node_pool: nodePool, status, eligibility }, count: 0 };
    kinds.set(key, kind);
    kind.count++;
    if (status === "ready" || status === "initializing") watched++;
    yield;
  }
  yield reading("nomad.nomad.heartbeat.active", watched);
  for (const { labels, count } of kinds.values()) yield reading("drover.nodes", count, labels);
}

function* jobGauges(store: Store, showsDispatched: boolean): Generator<Reading | undefined> {
  const statuses = new Map<string, number>();
  const namespaces = new Map<string, Job[]>();
  for (const job of store.jobs.clone().values()) {
    yield;
    statuses.set(job.status, (statuses.get(job.status) ?? 0) + 1);
    if (!showsDispatched && jobLabels(job).dispatch_id !== "") continue;
    if (!namespaces.has(job.namespace)) namespaces.set(job.namespace, []);
    namespaces.get(job.namespace)?.push(job);
  }
  // Gauges are cut off at a limit. The namespaces take turns, so that the jobs of one cannot displace those of the others.
  const turns = new Set([...namespaces.values()].map((jobs) => groupGauges(store, jobs)));
  while (turns.size > 0)
    for (const groups of turns) {
      const next = groups.next();
      if (next.done) turns.delete(groups);
      else yield* next.value;
    }
  for (const status of jobStatuses) yield reading(`nomad.nomad.job_status.${status}`, statuses.get(status) ?? 0);
}

/** Returns the gauges of one group in each turn. A group with long labels then sits out as many turns as it has used. */
function* groupGauges(store: Store, jobs: readonly Job[]): Generator<readonly Reading[]> {
  for (const job of jobs) {
    const ofJob = jobLabels(job);
    for (const [group, counts] of Object.entries(store.summary(job.namespace, job.id)?.summary ?? {})) {
      const labels = { ...ofJob, task_group: group };
      yield SUMMARY_COUNTS.map((name) => reading(`nomad.nomad.job_summary.${name}`, counts[name], labels));
      for (let turns = weightOf(labels); turns > 1; turns--) yield [];
    }
  }
}

function* quotaGauges({ quotas }: Store): Generator<Reading> {
  for (const { spec } of quotas.rows.clone().values()) {
    const used = Object.values(quotas.named(spec.name)?.usage().used ?? {})[0]?.regionLimit;
    const labels = { quota_name: spec.name };
    yield reading("nomad.nomad.quota.utilization.cpu", used?.cpu ?? 0, labels);
    yield reading("nomad.nomad.quota.utilization.cores", used?.cores ?? 0, labels);
    yield reading("nomad.nomad.quota.utilization.memory_mb", used?.memoryMb ?? 0, labels);
  }
}
