import type { AllocationTable } from "./allocation-table.ts";
import type { AllocationChange, ChangeSet, RowChange } from "./change.ts";
import type { NodeTable } from "./node-table.ts";
import { rowKey, SEPARATOR } from "./row-table.ts";

/**
 * The subject of a blocking query: a table, a row, or everything of one kind that belongs to a job, a node or an
 * evaluation.
 */
export type WatchKey = string;

/** The rows of these tables are read by id alone, so a query may not know their namespace. */
const tablesById = new Set(["allocs", "evals", "deployments"]);

export const watchKey = {
  table: (table: string): WatchKey => table,
  row: (table: string, id: string, namespace = ""): WatchKey =>
    rowKey(table, tablesById.has(table) ? "" : namespace, id),
  allocsOfJob: (namespace: string, jobId: string): WatchKey => rowKey("allocs/job", namespace, jobId),
  allocsOfNode: (nodeId: string): WatchKey => rowKey("allocs/node", nodeId),
  allocsOfEvaluation: (evalId: string): WatchKey => rowKey("allocs/eval", evalId),
  evaluationsOfJob: (namespace: string, jobId: string): WatchKey => rowKey("evals/job", namespace, jobId),
  deploymentsOfJob: (namespace: string, jobId: string): WatchKey => rowKey("deployments/job", namespace, jobId),
  servicesOfJob: (namespace: string, jobId: string): WatchKey => rowKey("services/job", namespace, jobId),
  meshRoles: (namespace: string): WatchKey => rowKey("services/roles", namespace),
  meshRolesEverywhere: "services/roles",
} as const;

/** Returns the name of the table whose changes wake the waiters of a key. */
export function watchedTable(key: WatchKey): string {
  const name = /^\w*/.exec(key)?.[0] ?? "";
  return name === "services" ? "service_registrations" : name;
}

/** The tables in which `notify` looks up the job, the node and the evaluation of a changed allocation. */
export interface WatchedTables {
  readonly allocations: AllocationTable;
  readonly nodes: NodeTable;
}

interface Waiter {
  readonly keys: readonly WatchKey[];
  readonly wake: () => void;
}

/**
 * Derives one kind of watch key from an allocation. `numberOf` is a cheap stand-in for the key, which lets `notify`
 * build each distinct key only once.
 */
interface AllocationKeys {
  readonly kind: string;
  readonly numberOf: (tables: WatchedTables, slot: number) => number;
  readonly keyOf: (tables: WatchedTables, slot: number) => WatchKey;
}

const allocationKeys: readonly AllocationKeys[] = [
  {
    kind: "allocs",
    numberOf: (_tables, slot) => slot,
    keyOf: ({ allocations }, slot) => watchKey.row("allocs", allocations.idAt(slot)),
  },
  {
    kind: "allocs/job",
    numberOf: ({ allocations }, slot) => allocations.versionAt(slot).jobNumber,
    keyOf: ({ allocations }, slot) => {
      const { namespace, id } = allocations.jobAt(slot);
      return watchKey.allocsOfJob(namespace, id);
    },
  },
  {
    kind: "allocs/node",
    numberOf: ({ allocations }, slot) => allocations.columns.node.get(slot),
    keyOf: ({ allocations, nodes }, slot) => watchKey.allocsOfNode(nodes.idAt(allocations.columns.node.get(slot))),
  },
  {
    kind: "allocs/eval",
    numberOf: ({ allocations }, slot) => allocations.columns.evaluation.get(slot),
    keyOf: ({ allocations }, slot) => watchKey.allocsOfEvaluation(allocations.evaluationAt(slot)),
  },
];

/**
 * Requests that wait for a change. Each waiter is called at most once and then forgotten. The request then reads the
 * state again, and registers a new waiter if its result has not changed.
 */
export class Watches {
  /** Most keys have only one waiter, which is stored without a set to save memory. */
  readonly #waiters = new Map<WatchKey, Waiter | Set<Waiter>>();
  /** The number of keys with waiters, for each kind of key (see `kindOf`). */
  readonly #kinds = new Map<string, number>();
  #size = 0;

  /** The number of waiters. */
  get size(): number {
    return this.#size;
  }

  /** Calls `wake` at the next change of any of `keys`. Call the returned function to cancel this. */
  park(keys: readonly WatchKey[], wake: () => void): () => void {
    const waiter = { keys, wake };
    for (const key of keys) this.#add(key, waiter);
    this.#size++;
    return this.#leave.bind(this, waiter);
  }

  notify(changes: ChangeSet, tables: WatchedTables): void {
    if (this.#size > 0) this.#wakeAll(this.#keysOf(changes, tables));
  }

  /** Wakes the waiters of a key although the state has not changed. */
  wake(key: WatchKey): void {
    this.#wakeAll([key]);
  }

  /** Wakes every waiter, because a snapshot has replaced the whole state. */
  notifyAll(): void {
    this.#wakeAll(this.#waiters.keys());
  }

  #wakeAll(keys: Iterable<WatchKey>): void {
    const woken = new Set<Waiter>();
    for (const key of keys) {
      const known = this.#waiters.get(key);
      if (known instanceof Set) for (const waiter of known) woken.add(waiter);
      else if (known) woken.add(known);
    }
    for (const waiter of woken) {
      this.#leave(waiter);
      waiter.wake();
    }
  }

  #add(key: WatchKey, waiter: Waiter): void {
    const known = this.#waiters.get(key);
    if (known instanceof Set) known.add(waiter);
    else this.#waiters.set(key, known ? new Set([known, waiter]) : waiter);
    if (!known) this.#countKind(key, 1);
  }

  #leave(waiter: Waiter): void {
    let wasParked = false;
    for (const key of waiter.keys) wasParked = this.#remove(key, waiter) || wasParked;
    if (wasParked) this.#size--;
  }

  #remove(key: WatchKey, waiter: Waiter): boolean {
    const known = this.#waiters.get(key);
    const isFound = known instanceof Set ? known.delete(waiter) : known === waiter;
    if (!isFound || (known instanceof Set && known.size > 0)) return isFound;
    this.#waiters.delete(key);
    this.#countKind(key, -1);
    return true;
  }

  #countKind(key: WatchKey, change: 1 | -1): void {
    const kind = kindOf(key);
    const count = (this.#kinds.get(kind) ?? 0) + change;
    if (count === 0) this.#kinds.delete(kind);
    else this.#kinds.set(kind, count);
  }

  #keysOf({ rows, allocations }: ChangeSet, tables: WatchedTables): Set<WatchKey> {
    const keys = new Set<WatchKey>();
    for (const row of rows) addRowKeys(keys, row);
    if (allocations.length === 0) return keys;
    keys.add(watchKey.table("allocs"));
    // Thousands of allocations may change at once, so keys that nobody waits for are not created.
    for (const each of allocationKeys)
      if (this.#kinds.has(rowKey(each.kind, ""))) addAllocationKeys(keys, each, allocations, tables);
    return keys;
  }
}

/** Returns the part of a key that identifies its kind: the name of a table, or everything up to the first separator. */
function kindOf(key: WatchKey): string {
  const [kind = "", ...rest] = key.split(SEPARATOR, 2);
  return rest.length === 0 ? kind : rowKey(kind, "");
}

function addRowKeys(keys: Set<WatchKey>, { table, id, namespace, jobId, changesMeshRole }: RowChange): void {
  keys.add(watchKey.table(table));
  keys.add(watchKey.row(table, id, namespace));
  if (table === "evals") keys.add(watchKey.evaluationsOfJob(namespace, jobId ?? ""));
  if (table === "deployments") keys.add(watchKey.deploymentsOfJob(namespace, jobId ?? ""));
  if (table === "service_registrations") keys.add(watchKey.servicesOfJob(namespace, jobId ?? ""));
  if (changesMeshRole) keys.add(watchKey.meshRoles(namespace ?? "")).add(watchKey.meshRolesEverywhere);
}

function addAllocationKeys(
  keys: Set<WatchKey>,
  { numberOf, keyOf }: AllocationKeys,
  changes: readonly AllocationChange[],
  tables: WatchedTables,
): void {
  const seen = new Set<number>();
  for (const { slot } of changes) {
    const number = numberOf(tables, slot);
    if (seen.has(number)) continue;
    seen.add(number);
    keys.add(keyOf(tables, slot));
  }
}
