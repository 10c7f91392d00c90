import type { MeshAuthority, StoredMeshEntry } from "#core/model";
import type { RowChange } from "./change.ts";
import { MeshCopies } from "./mesh-copies.ts";
import { rowKey, RowTable } from "./row-table.ts";
import { SingleRow } from "./single-row.ts";

/** The number of entries in a namespace, and their total length in characters. */
interface EntryUsage {
  readonly count: number;
  readonly length: number;
}

/** The native service mesh: its configuration entries, its certificate authority, and its copies from other regions. */
export class MeshTables {
  /** The rows are ordered by namespace, kind and name. */
  readonly entries = new RowTable<StoredMeshEntry>();
  readonly authority: SingleRow<MeshAuthority>;
  readonly copies: MeshCopies;
  readonly #byReference = new RowTable<StoredMeshEntry>();
  readonly #usage = new Map<string, EntryUsage>();
  readonly #note: (change: RowChange) => void;

  constructor(note: (change: RowChange) => void) {
    this.#note = note;
    this.authority = new SingleRow("mesh_authority", note);
    this.copies = new MeshCopies(note);
  }

  entry(namespace: string, kind: string, name: string): StoredMeshEntry | undefined {
    return this.entries.get(rowKey(namespace, kind, name));
  }

  /** Returns the entries that send traffic to a service. */
  referringTo(namespace: string, service: string): Iterable<StoredMeshEntry> {
    return this.#byReference.values(rowKey(namespace, service, ""));
  }

  usageOf(namespace: string): EntryUsage {
    return this.#usage.get(namespace) ?? { count: 0, length: 0 };
  }

  put(entry: StoredMeshEntry): void {
    const known = this.entry(entry.namespace, entry.kind, entry.name);
    if (known) this.#index(known, -1);
    this.entries.set(rowKey(entry.namespace, entry.kind, entry.name), entry);
    this.#index(entry, 1);
    this.#changed(entry, "upsert");
  }

  delete(entry: StoredMeshEntry): void {
    this.entries.delete(rowKey(entry.namespace, entry.kind, entry.name));
    this.#index(entry, -1);
    this.#changed(entry, "delete");
  }

  #index(entry: StoredMeshEntry, sign: 1 | -1): void {
    const { namespace, kind, name, json, references } = entry;
    for (const service of references ?? []) {
      const key = rowKey(namespace, service, kind, name);
      if (sign === 1) this.#byReference.set(key, entry);
      else this.#byReference.delete(key);
    }
    const { count, length } = this.usageOf(namespace);
    if (count + sign === 0) this.#usage.delete(namespace);
    else this.#usage.set(namespace, { count: count + sign, length: length + sign * json.length });
  }

  /** Notes the change twice, so that a query can wait either for one entry or for all entries of a kind. */
  #changed({ namespace, kind, name }: StoredMeshEntry, change: RowChange["kind"]): void {
    this.#note({ table: "mesh_entries", id: `${kind}/${name}`, namespace, kind: change });
    this.#note({ table: "mesh_entries", id: kind, namespace, kind: "upsert" });
  }
}
