/** Indexes encrypted rows by the id of their root key. */
export class RowsByKey<T> {
  readonly #rows = new Map<string, Set<T>>();

  /** Returns the rows that are encrypted with this key, in an order that may differ between servers. */
  of(keyId: string): Iterable<T> {
    return this.#rows.get(keyId) ?? [];
  }

  has(keyId: string): boolean {
    return this.#rows.has(keyId);
  }

  add(keyId: string, row: T): void {
    this.#rows.set(keyId, (this.#rows.get(keyId) ?? new Set<T>()).add(row));
  }

  delete(keyId: string, row: T): void {
    const rows = this.#rows.get(keyId);
    rows?.delete(row);
    if (rows?.size === 0) this.#rows.delete(keyId);
  }
}
