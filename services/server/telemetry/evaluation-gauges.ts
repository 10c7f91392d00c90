import type { Evaluation } from "#core/model";
import { groupOf, groupUsage, rowKey, type Store } from "#core/store";
import { type LabelsOf, type Reading, reading } from "#core/telemetry";

export const JOB_TYPES = ["service", "batch", "system", "sysbatch"] as const;

interface Demand {
  cpuMhz: number;
  memoryMib: number;
}

type Place = LabelsOf<"nomad.nomad.blocked_evals.cpu">;

/** Counts the open evaluations by what they wait for. `held` contains the ids of those that workers are processing. */
export function* evaluationGauges(
  store: Store,
  held: ReadonlySet<string>,
  isDelayed: (evaluation: Evaluation) => boolean,
): Generator<Reading | undefined> {
  const processed = [...held].flatMap((id) => store.evaluations.get(id) ?? []);
  const busyJobs = new Set(processed.map(({ namespace, jobId }) => rowKey(namespace, jobId)));
  const ready = new Map<string, number>();
  const blocked: Evaluation[] = [];
  let [waiting, pending] = [0, 0];
  // The ids are copied, because the state changes while this generator is paused.
  const ids = [...store.openEvaluationIds];
  for (const id of ids) {
    yield;
    const evaluation = held.has(id) ? undefined : store.evaluations.get(id);
    if (evaluation?.status === "blocked") blocked.push(evaluation);
    if (evaluation?.status !== "pending") continue;
    const job = rowKey(evaluation.namespace, evaluation.jobId);
    if (isDelayed(evaluation)) waiting++;
    else if (busyJobs.has(job)) pending++;
    else {
      busyJobs.add(job);
      ready.set(evaluation.type, (ready.get(evaluation.type) ?? 0) + 1);
    }
  }
  const totalReady = [...ready.values()].reduce((sum, count) => sum + count, 0);
  yield reading("nomad.nomad.broker.total_ready", totalReady);
  yield reading("nomad.nomad.broker.total_unacked", processed.length);
  yield reading("nomad.nomad.broker.total_pending", pending);
  yield reading("nomad.nomad.broker.total_waiting", waiting);
  for (const type of JOB_TYPES) {
    yield reading(`nomad.nomad.broker.${type}.ready`, ready.get(type) ?? 0);
    yield reading(`nomad.nomad.broker.${type}.unacked`, processed.filter((each) => each.type === type).length);
  }
  yield* blockedGauges(store, blocked);
}

function* blockedGauges(store: Store, blocked: readonly Evaluation[]): Generator<Reading | undefined> {
  const places = new Map<string, Demand & { readonly labels: Place }>();
  const jobs = new Set<string>();
  let [escaped, byQuota] = [0, 0];
  for (const evaluation of blocked) {
    const { namespace, jobId, escapedComputedClass, quotaLimitReached } = evaluation;
    // A job has two blocked evaluations until the leader has cancelled the older one.
    if (jobs.has(rowKey(namespace, jobId))) continue;
    jobs.add(rowKey(namespace, jobId));
    escaped += Number(escapedComputedClass);
    byQuota += Number(quotaLimitReached !== "");
    const total = { cpuMhz: 0, memoryMib: 0 };
    for (const [demand, wanted] of demandsOf(store, evaluation)) {
      add(total, demand);
      for (const labels of wanted) {
        const key = JSON.stringify(labels);
        places.set(key, add(places.get(key) ?? { labels, cpuMhz: 0, memoryMib: 0 }, demand));
      }
    }
    yield reading("nomad.nomad.blocked_evals.job.cpu", total.cpuMhz, { namespace, job: jobId });
    yield reading("nomad.nomad.blocked_evals.job.memory", total.memoryMib, { namespace, job: jobId });
  }
  yield reading("nomad.nomad.blocked_evals.total_blocked", jobs.size);
  yield reading("nomad.nomad.blocked_evals.total_escaped", escaped);
  yield reading("nomad.nomad.blocked_evals.total_quota_limit", byQuota);
  for (const { labels, cpuMhz, memoryMib } of places.values()) {
    yield reading("nomad.nomad.blocked_evals.cpu", cpuMhz, labels);
    yield reading("nomad.nomad.blocked_evals.memory", memoryMib, labels);
  }
}

/**
 * Yields the resources that each unplaced group needs, and the places (datacenter, node class and node pool) whose
 * nodes were too full for it.
 */
function* demandsOf(store: Store, { namespace, jobId, failedTgAllocs }: Evaluation): Generator<[Demand, Place[]]> {
  const job = store.job(namespace, jobId);
  for (const [name, failed] of Object.entries(failedTgAllocs ?? {})) {
    const group = job && groupOf(job, name);
    if (!group) continue;
    const [{ cpuMhz, memoryMib }, count] = [groupUsage(group), failed.coalescedFailures + 1];
    const places = keysOrEmpty(failed.nodesAvailable).flatMap((datacenter) =>
      keysOrEmpty(failed.classExhausted).map((node_class) => ({ datacenter, node_class, node_pool: job.nodePool })),
    );
    yield [{ cpuMhz: cpuMhz * count, memoryMib: memoryMib * count }, places];
  }
}

function keysOrEmpty(counts: Readonly<Record<string, number>> | null): string[] {
  const keys = Object.keys(counts ?? {});
  return keys.length > 0 ? keys : [""];
}

function add<T extends Demand>(sum: T, { cpuMhz, memoryMib }: Demand): T {
  sum.cpuMhz += cpuMhz;
  sum.memoryMib += memoryMib;
  return sum;
}
