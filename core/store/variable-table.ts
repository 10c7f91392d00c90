import type { StoredVariable } from "#core/model";
import type { RowChange } from "./change.ts";
import { RowTable, rowKey } from "./row-table.ts";
import { RowsByKey } from "./rows-by-key.ts";
import { Sums, variableSizeBytes } from "./storage-sizes.ts";

interface Place {
  readonly namespace: string;
  readonly path: string;
  readonly key: string;
  variable: StoredVariable | undefined;
}

/** The variables of a region. Their items stay encrypted here. */
export class VariableTable {
  readonly #rows = new RowTable<StoredVariable>();
  /** The rows are ordered by namespace and path. */
  readonly rows: Omit<RowTable<StoredVariable>, "set" | "delete"> = this.#rows;
  /** The total size of the variables in each namespace. */
  readonly sizesBytes = new Sums();
  readonly #byKey = new RowsByKey<StoredVariable>();
  readonly #locked = new RowTable<StoredVariable>();
  readonly #note: (change: RowChange) => void;
  /** The result of the latest search. A write asks for the same variable several times, and each search walks the tree. */
  #latest: Place | undefined;

  constructor(note: (change: RowChange) => void) {
    this.#note = note;
  }

  get(namespace: string, path: string): StoredVariable | undefined {
    return this.#find(namespace, path).variable;
  }

  #find(namespace: string, path: string): Place {
    if (this.#latest?.path === path && this.#latest.namespace === namespace) return this.#latest;
    const key = rowKey(namespace, path);
    return (this.#latest = { namespace, path, key, variable: this.#rows.get(key) });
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
    const place = this.#find(variable.namespace, variable.path);
    this.#removeFromIndexes(place);
    place.variable = variable;
    this.#rows.set(place.key, variable);
    this.sizesBytes.add(variable.namespace, variableSizeBytes(variable));
    if (variable.encrypted) this.#byKey.add(variable.encrypted.keyId, variable);
    if (variable.lock) this.#locked.set(place.key, variable);
  }

  delete(namespace: string, path: string): void {
    const place = this.#find(namespace, path);
    this.#removeFromIndexes(place);
    place.variable = undefined;
    if (this.#rows.delete(place.key)) this.#note({ table: "variables", id: path, namespace, kind: "delete" });
  }

  #removeFromIndexes({ key, variable: known }: Place): void {
    if (known) this.sizesBytes.add(known.namespace, -variableSizeBytes(known));
    if (known?.encrypted) this.#byKey.delete(known.encrypted.keyId, known);
    if (known?.lock) this.#locked.delete(key);
  }
}
