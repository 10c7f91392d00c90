import { AllocMetric, Resources } from "#core/model";
import { empty } from "#core/schema";
import type { Ask } from "./ask.ts";
import type { Refusal } from "./fit.ts";

/**
 * A metric lists at most this many distinct datacenters, classes or reasons. The limit is needed because nodes can
 * report any number of such strings, and a metric must fit into a log entry with many others.
 */
const KINDS_MAX = 100;

/** Counts the reasons for refusing nodes while one group is placed. */
export class MetricBuilder {
  readonly #pool: string;
  readonly #available = new Map<string, number>();
  readonly #constraints = new Map<string, number>();
  readonly #classesFiltered = new Map<string, number>();
  readonly #classesExhausted = new Map<string, number>();
  readonly #dimensions = new Map<string, number>();
  #evaluated = 0;
  #filtered = 0;
  #exhausted = 0;

  constructor(pool: string) {
    this.#pool = pool;
  }

  /** Counts nodes that are considered. */
  available(datacenter: string, count = 1): void {
    bump(this.#available, datacenter, count);
    this.#evaluated += count;
  }

  refused({ kind, reason }: Refusal, nodeClass: string, count = 1): void {
    const isFiltered = kind === "filtered";
    if (isFiltered) this.#filtered += count;
    else this.#exhausted += count;
    bump(isFiltered ? this.#constraints : this.#dimensions, reason, count);
    if (nodeClass !== "") bump(isFiltered ? this.#classesFiltered : this.#classesExhausted, nodeClass, count);
  }

  /** Returns the counts so far as a metric, without scores. */
  finish(ask: Ask): AllocMetric {
    return empty(AllocMetric, {
      nodesEvaluated: this.#evaluated,
      nodesFiltered: this.#filtered,
      nodesInPool: this.#evaluated,
      nodePool: this.#pool,
      nodesAvailable: Object.fromEntries(this.#available),
      classFiltered: orNull(this.#classesFiltered),
      constraintFiltered: orNull(this.#constraints),
      nodesExhausted: this.#exhausted,
      classExhausted: orNull(this.#classesExhausted),
      dimensionExhausted: orNull(this.#dimensions),
      resourcesExhausted: this.#resources(ask),
    });
  }

  /** Returns the resources that the group's tasks ask for, limited to those that ran out. */
  #resources(ask: Ask): AllocMetric["resourcesExhausted"] {
    const [cpu, memory] = [this.#dimensions.has("cpu"), this.#dimensions.has("memory")];
    const cores = this.#dimensions.has("cores");
    if (!cpu && !memory && !cores) return null;
    const entries = (ask.group.tasks ?? []).map((task): [string, Resources] => [
      task.name,
      empty(Resources, {
        ...(cpu && { cpu: task.resources?.cpu ?? 0 }),
        ...(cores && { cores: task.resources?.cores ?? 0 }),
        ...(memory && { memoryMb: task.resources?.memoryMb ?? 0 }),
      }),
    ]);
    return Object.fromEntries(entries);
  }
}

/**
 * Clears the counts of exhausted nodes and resources. It is used for an allocation that is placed by evicting others.
 */
export function withoutExhausted(metric: AllocMetric): AllocMetric {
  const none = { classExhausted: null, dimensionExhausted: null, resourcesExhausted: null };
  return { ...metric, nodesExhausted: 0, ...none };
}

function bump(counts: Map<string, number>, key: string, added: number): void {
  const count = counts.get(key) ?? 0;
  if (count > 0 || counts.size < KINDS_MAX) counts.set(key, count + added);
}

function orNull(counts: ReadonlyMap<string, number>): Readonly<Record<string, number>> | null {
  return counts.size === 0 ? null : Object.fromEntries(counts);
}
