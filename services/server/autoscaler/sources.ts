import type { ScalingCheck, Measurement, QueueQuery, UsageQuery } from "#core/autoscaler";
import { err, messageWithHint, ok, type Result, Semaphore, shortId } from "#core/base";
import type { Job } from "#core/model";
import type { AllocCounters } from "#core/rpc";
import type { Store } from "#core/store";
import { NodeReader } from "./node-reader.ts";
import type { AutoscalerPorts } from "./ports.ts";
import { inTurn } from "./turns.ts";

const PROMETHEUS_REQUESTS_MAX = 16;
const RANGE_POINTS_MAX = 240;
const MIB = 1024 * 1024;

interface Allotment {
  readonly cpuMhz: number;
  readonly memoryMib: number;
}

/** The usage of one allocation. The processor's values are missing until two readings can be compared. */
type Usage = Readonly<Record<UsageQuery["metric"], number | undefined>>;

/** Holds what the measurements of one policy keep from one evaluation to the next. */
export class Observer {
  /** The allocations that were running at the previous evaluation. */
  allocIds: readonly string[] = [];
  /** Their counters, by the ids of the allocations. */
  readonly counters = new Map<string, AllocCounters>();
  /** Once this is set, the queries that still wait for their turn are not sent. */
  isStopped = false;
}

/** Runs the queries of checks. All policies share its limits on requests, and the namespaces take turns. */
export class Sources {
  readonly #ports: AutoscalerPorts;
  readonly #nodes: NodeReader;
  /** Each source has turns of its own, so that one that does not answer holds up no other. */
  readonly #prometheusTurns = new Map<string, Semaphore>();

  constructor(ports: AutoscalerPorts) {
    this.#ports = ports;
    this.#nodes = new NodeReader(ports);
  }

  /** Returns one measurement for each check, and updates `observer`. */
  measure(job: Job, group: string, checks: readonly ScalingCheck[], observer: Observer): Promise<Measurement[]> {
    let usages: Promise<Result<Usage>[]> | undefined;
    return Promise.all(
      checks.map(async ({ query }): Promise<Measurement> => {
        if (query.kind === "usage") return aggregate(query, await (usages ??= this.#usages(job, group, observer)));
        if (query.kind === "queue") return countQueue(this.#ports.store, job.namespace, query);
        if (query.kind === "none") return { values: [], missing: 0 };
        const turns = this.#prometheusTurns.get(query.source) ?? new Semaphore(PROMETHEUS_REQUESTS_MAX);
        this.#prometheusTurns.set(query.source, turns);
        return inTurn(
          turns,
          job.namespace,
          async (): Promise<Measurement> =>
            observer.isStopped ? { error: "the policy has ended" } : this.#askPrometheus(query),
        );
      }),
    );
  }

  /** Asks each node that runs the group. The result has one entry for each running allocation. */
  async #usages(job: Job, group: string, observer: Observer): Promise<Result<Usage>[]> {
    const last = observer.counters;
    const before = new Map(last);
    last.clear();
    const { store } = this.#ports;
    const slots = runningSlots(store, job, group, observer.allocIds);
    observer.allocIds = slots.map((slot) => store.allocations.idAt(slot));
    const answers = [...allotmentsByNode(store, slots)].map(async ([nodeId, allotments]) => {
      const answer = await this.#nodes.read(nodeId, job.namespace, allotments.keys());
      return [...allotments].map(([id, allotment]) => {
        const counters = answer.ok ? answer.value.get(id) : undefined;
        if (!counters || !isPossible(counters)) {
          const reason = answer.ok ? "its driver reports no usage" : messageWithHint(answer.failure);
          return err("unavailable", `allocation ${shortId(id)}: ${reason}`);
        }
        last.set(id, counters);
        return ok(usageOf(counters, before.get(id), allotment));
      });
    });
    return (await Promise.all(answers)).flat();
  }

  async #askPrometheus(query: Extract<ScalingCheck["query"], { kind: "prometheus" }>): Promise<Measurement> {
    const { source, text, windowMs, offsetMs, isRange } = query;
    const endMs = this.#ports.clock.nowMs() - offsetMs;
    const stepMs = Math.max(1000, Math.ceil(windowMs / RANGE_POINTS_MAX));
    const range = { startMs: endMs - Math.floor(windowMs / stepMs) * stepMs, stepMs };
    const time = isRange ? { endMs, range } : offsetMs > 0 ? { endMs } : {};
    const answer = await this.#ports.askPrometheus(source, { query: text, ...time });
    if (!answer.ok) return { error: messageWithHint(answer.failure) };
    const [values, second] = answer.value;
    if (!values) return { error: "the query finds no series; try it in Prometheus" };
    if (second) return { error: `the query finds ${answer.value.length} series; combine them with sum() or avg()` };
    return { values, missing: 0 };
  }
}

/**
 * Finds the running allocations of a group. It searches the whole job only if `knownIds` lacks some of them, because
 * doing so for each of many groups would take quadratic time.
 */
function runningSlots({ allocations }: Store, job: Job, group: string, knownIds: readonly string[]): number[] {
  const isRunning = (slot: number): boolean =>
    allocations.desiredAt(slot) === "run" &&
    allocations.clientAt(slot) === "running" &&
    allocations.groupAt(slot) === group;
  const known = knownIds.flatMap((id) => allocations.slotOf(id) ?? []).filter(isRunning);
  const count = allocations.countsOf(job.namespace, job.id)?.groups.get(group)?.of("run", "running") ?? 0;
  return known.length === count ? known : allocations.ofJob(job.namespace, job.id).filter(isRunning);
}

function allotmentsByNode(
  { allocations, nodes }: Store,
  slots: readonly number[],
): Map<string, Map<string, Allotment>> {
  const byNode = new Map<string, Map<string, Allotment>>();
  for (const slot of slots) {
    const nodeId = nodes.idAt(allocations.columns.node.get(slot));
    const onNode = byNode.get(nodeId) ?? new Map<string, Allotment>();
    byNode.set(nodeId, onNode.set(allocations.idAt(slot), allocations.usageAt(slot)));
  }
  return byNode;
}

/** With a negative amount, one node could cancel the load of all others and make the group shrink. */
function isPossible({ cpuSeconds, coreMhz, memoryBytes }: AllocCounters): boolean {
  return cpuSeconds >= 0 && coreMhz >= 0 && memoryBytes >= 0;
}

function usageOf(now: AllocCounters, before: AllocCounters | undefined, { cpuMhz, memoryMib }: Allotment): Usage {
  const isComparable = before?.runs === now.runs && before.atMs < now.atMs;
  const cores = isComparable
    ? Math.max(0, now.cpuSeconds - before.cpuSeconds) / ((now.atMs - before.atMs) / 1000)
    : NaN;
  const known = (value: number): number | undefined => (Number.isFinite(value) ? value : undefined);
  return {
    cpu: known(100 * cores),
    "cpu-allocated": known((100 * cores * now.coreMhz) / cpuMhz),
    memory: now.memoryBytes,
    "memory-allocated": known((100 * now.memoryBytes) / (memoryMib * MIB)),
  };
}

function aggregate({ operation, metric }: UsageQuery, usages: readonly Result<Usage>[]): Measurement {
  const values = usages
    .flatMap((usage) => (usage.ok ? (usage.value[metric] ?? []) : []))
    .sort((left, right) => left - right);
  if (usages.length === 0) return { error: "no allocation is running" };
  if (values.length === 0)
    return {
      error: usages.find((usage) => !usage.ok)?.failure.message ?? "the allocations have not been measured yet",
    };
  const sum = values.reduce((total, value) => total + value, 0);
  const value = { sum, avg: sum / values.length, min: values[0], max: values.at(-1) }[operation];
  return { values: [value ?? Number.NaN], missing: usages.length - values.length };
}

function countQueue(store: Store, namespace: string, { queue, jobId }: QueueQuery): Measurement {
  const summary = store.summary(namespace, jobId);
  if (!summary) return { error: `the namespace has no job ${JSON.stringify(jobId.slice(0, 128))}` };
  const { pending = 0, running = 0 } = summary.children ?? {};
  const counts = {
    pending_dispatches: pending,
    running_dispatches: running,
    open_dispatches: pending + running,
    queued_allocations: Object.values(summary.summary ?? {}).reduce((sum, { queued }) => sum + queued, 0),
  };
  return { values: [counts[queue]], missing: 0 };
}
