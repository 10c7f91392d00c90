import { matchesGlob } from "#core/base";
import { codeOf, type Job, nodeEligibilities, nodeStatuses } from "#core/model";
import type { Store } from "#core/store";

const READY = codeOf(nodeStatuses, "ready");
const ELIGIBLE = codeOf(nodeEligibilities, "eligible");
const ALL_POOLS = "all";

/**
 * Returns the slots of the nodes that are ready and eligible, and are in the job's node pool and in one of its
 * datacenters.
 */
export function candidateSlots(store: Store, job: Job): number[] {
  const { slotEnd } = store.nodes;
  const candidacy = new Candidacy(store, job);
  const slots: number[] = [];
  for (let slot = 0; slot < slotEnd; slot++) {
    if (!candidacy.isReady(slot) || !candidacy.isEligible(slot) || !candidacy.isInPool(slot)) continue;
    if (candidacy.isInDatacenter(slot) && store.nodes.at(slot) !== undefined) slots.push(slot);
  }
  return slots;
}

/** The conditions that a node must meet before the scheduler considers it for a job. */
export class Candidacy {
  readonly #nodes: Store["nodes"];
  readonly #datacenters: readonly string[];
  readonly #wanted: (boolean | undefined)[] = [];
  readonly #anyPool: boolean;
  readonly #pool: number | undefined;

  constructor({ nodes }: Store, { datacenters, nodePool }: Job) {
    this.#nodes = nodes;
    this.#datacenters = datacenters ?? [];
    this.#anyPool = nodePool === ALL_POOLS;
    this.#pool = this.#anyPool ? undefined : nodes.names.find(nodePool);
  }

  isReady(slot: number): boolean {
    return this.#nodes.columns.status.get(slot) === READY;
  }

  isEligible(slot: number): boolean {
    return this.#nodes.columns.eligibility.get(slot) === ELIGIBLE;
  }

  isInPool(slot: number): boolean {
    return this.#anyPool || this.#nodes.columns.pool.get(slot) === this.#pool;
  }

  isInDatacenter(slot: number): boolean {
    const datacenter = this.#nodes.columns.datacenter.get(slot);
    return (this.#wanted[datacenter] ??= matchesAny(this.#nodes.names.at(datacenter), this.#datacenters));
  }
}

/** Whether a name matches one of the patterns, in which `*` stands for any characters. */
export function matchesAny(name: string, globs: readonly string[]): boolean {
  return globs.some((glob) => matchesGlob(name, glob));
}
