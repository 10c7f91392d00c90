import type { MeshCopy, MeshSubject } from "#core/model";
import type { RowChange } from "./change.ts";
import { rowKey, RowTable } from "./row-table.ts";

type CopyName = Omit<MeshSubject, "version">;

export function meshCopyKey({ topic, region, namespace, name, detail }: CopyName): string {
  return rowKey(topic, region, namespace, name, detail);
}

/** Keeps what the native mesh knows about other regions. */
export class MeshCopies {
  /** The rows are ordered by topic and region. */
  readonly rows = new RowTable<MeshCopy>();
  readonly #note: (change: RowChange) => void;
  #length = 0;

  constructor(note: (change: RowChange) => void) {
    this.#note = note;
  }

  /** The total length of the contents, in characters. */
  get length(): number {
    return this.#length;
  }

  get(subject: CopyName): MeshCopy | undefined {
    return this.rows.get(meshCopyKey(subject));
  }

  put(copy: MeshCopy): void {
    this.#length += copy.json.length - (this.get(copy.subject)?.json.length ?? 0);
    this.rows.set(meshCopyKey(copy.subject), copy);
    this.#changed(copy.subject, "upsert");
  }

  delete(subject: CopyName): void {
    this.#length -= this.get(subject)?.json.length ?? 0;
    if (this.rows.delete(meshCopyKey(subject))) this.#changed(subject, "delete");
  }

  /** Notes the change twice, so that a query can wait either for one copy or for all copies of a topic. */
  #changed(subject: CopyName, kind: RowChange["kind"]): void {
    this.#note({ table: "mesh_copies", id: meshCopyKey(subject), namespace: "", kind });
    this.#note({ table: "mesh_copies", id: subject.topic, namespace: "", kind: "upsert" });
  }
}
