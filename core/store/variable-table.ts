import type { StoredVariable } from "#core/model";
import type { RowChange } from "./change.ts";
import { RowTable, rowKey } from "./row-table.ts";
import { RowsByKey } from "./rows-by-key.ts";
import { Sums, variableSizeBytes } from "./storage-sizes.ts";

/** The variables of a region. Their items stay encrypted here. */
export class VariableTable {
  /** The rows are ordered by namespace and path. */
  readonly rows = new RowTable<StoredVariable>();
  /** The total size of the variables in each namespace. */
  readonly sizesBytes = new Sums();
  readonly #byKey = new RowsByKey<StoredVariable>();
  readonly #locked = new RowTable<StoredVariable>();
  readonly #note: (change: RowChange) => void;

  constructor(note: (change: RowChange) => void) {
    this.#note = note;
  }

  get(namespace: string, path: string): StoredVariable | undefined {
    return this.rows.get(rowKey(namespace, path));
  }

  /** This is much faster than `get` in a large table, because few variables are locked. */
  isLocked(namespace: string, path: string): boolean {
    return this.#locked.size > 0 && this.#locked.get(rowKey(namespace, path)) !== undefined;
  }

  locked(): Iterable<StoredVariable> {
    return this.#locked.values();
  }

  encryptedWith(keyId: string): Iterable<StoredVariable> {
    return this.#byKey.of(keyId);
  }

  usesKey(keyId: string): boolean {
    return this.#byKey.has(keyId);
  }

  put(variable: StoredVariable): void {
    this.putSilently(variable);
    this.#note({ table: "variables", id: variable.path, namespace: variable.namespace, kind: "upsert" });
  }

  /** Stores a variable without waking blocking queries. Use it for changes that readers cannot see. */
  putSilently(variable: StoredVariable): void {
    const key = rowKey(variable.namespace, variable.path);
    this.#removeFromIndexes(key);
    this.rows.set(key, variable);
    this.sizesBytes.add(variable.namespace, variableSizeBytes(variable));
    if (variable.encrypted) this.#byKey.add(variable.encrypted.keyId, variable);
    if (variable.lock) this.#locked.set(key, variable);
  }

  delete(namespace: string, path: string): void {
    const key = rowKey(namespace, path);
    this.#removeFromIndexes(key);
    if (this.rows.delete(key)) this.#note({ table: "variables", id: path, namespace, kind: "delete" });
  }

  #removeFromIndexes(key: string): void {
    const known = this.rows.get(key);
    if (known) this.sizesBytes.add(known.namespace, -variableSizeBytes(known));
    if (known?.encrypted) this.#byKey.delete(known.encrypted.keyId, known);
    if (known?.lock) this.#locked.delete(key);
  }
}
