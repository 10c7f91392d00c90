import type { ChangeSet, Store } from "#core/store";

/**
 * Remembers when each table last changed in each namespace. The index of a whole table would reveal to one team when
 * other teams make changes.
 */
export class NamespaceIndexes {
  readonly #byTable = new Map<string, Map<string, number>>();
  #store: Store | undefined;
  /** Nothing is known about the changes up to this index, so every namespace counts as changed at this index. */
  #floor = 0;

  changed({ index, rows, allocations }: ChangeSet, store: Store): void {
    if (store !== this.#store) this.#restart(store, index - 1);
    for (const { table, id, namespace, kind } of rows) {
      if (table === "namespaces" && kind === "delete") this.#restart(store, index);
      this.#of(table).set(table === "namespaces" ? id : namespace, index);
    }
    const ofAllocations = this.#of("allocs");
    for (const { slot } of allocations) ofAllocations.set(store.allocations.jobAt(slot).namespace, index);
  }

  /**
   * Returns the index of the last change to these tables in a visible namespace. It is at least 1, because a blocking
   * query with index 0 would not wait.
   */
  latest(store: Store, tables: readonly string[], isVisible: (namespace: string) => boolean): number {
    let latest = Math.max(1, store === this.#store ? this.#floor : store.lastIndex);
    for (const table of tables)
      for (const [namespace, index] of this.#of(table))
        if (index > latest && (namespace === "" || isVisible(namespace))) latest = index;
    return latest;
  }

  #restart(store: Store, floor: number): void {
    this.#byTable.clear();
    [this.#store, this.#floor] = [store, floor];
  }

  #of(table: string): Map<string, number> {
    const indexes = this.#byTable.get(table) ?? new Map<string, number>();
    this.#byTable.set(table, indexes);
    return indexes;
  }
}
