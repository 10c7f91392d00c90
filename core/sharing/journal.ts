import { type ChangeSet, RowTable, type Store } from "#core/store";
import { isShared, sharedKey, sharedKinds, sharedTablesIndex } from "./kinds.ts";

/** A region that has missed more changes than this compares all its rules with those of the authority. */
const JOURNAL_CHANGES_MAX = 50_000;
const INDEX_DIGITS = 16;

const kindOfTable = new Map([...sharedKinds].map(([name, { table }]) => [table, name]));

interface NotedChange {
  readonly key: string;
  readonly index: number;
  /** The position in the journal, which is the same on all servers of the region. */
  readonly place: string;
  readonly notedAtMs: number;
}

/**
 * Remembers the latest change of each shared row, in the order of the log. Every server keeps a journal in memory, so
 * that a new leader can continue where the old one has stopped.
 */
export class Journal {
  readonly #byPlace = new RowTable<NotedChange>();
  readonly #byKey = new Map<string, NotedChange>();
  /** The journal contains all changes after this index. */
  #floor: number;
  #lastIndex: number;

  constructor(store: Store) {
    this.#floor = this.#lastIndex = sharedTablesIndex(store);
  }

  /** The index of the latest change of a shared row, or a later one. */
  get lastIndex(): number {
    return this.#lastIndex;
  }

  covers(index: number): boolean {
    return index >= this.#floor;
  }

  /**
   * Records the changes of a log entry. Deletions of local tokens are recorded too, although those are not shared,
   * because a change set does not say whether a deleted token was local or global.
   */
  note({ rows, index }: ChangeSet, store: Store, nowMs: number): void {
    for (const { table, id, kind } of rows) {
      const name = kindOfTable.get(table);
      const key = name && sharedKey(name, id);
      if (!key || (kind === "upsert" && !isShared(store, key))) continue;
      this.#lastIndex = index;
      if (store.sharing.row) this.#add({ key, index, place: placeOf(index) + key, notedAtMs: nowMs });
      else this.#floor = index;
    }
  }

  /** Lists the changes after an index, beginning at the place `from`. */
  after(index: number, from = ""): Iterable<NotedChange> {
    return this.#byPlace.values("", { from: from || placeOf(index + 1) });
  }

  #add(change: NotedChange): void {
    this.#byPlace.delete(this.#byKey.get(change.key)?.place ?? "");
    this.#byPlace.set(change.place, change);
    this.#byKey.set(change.key, change);
    const [oldest] = this.#byKey.size > JOURNAL_CHANGES_MAX ? this.#byPlace.values() : [];
    if (!oldest) return;
    this.#byPlace.delete(oldest.place);
    this.#byKey.delete(oldest.key);
    this.#floor = oldest.index;
  }
}

function placeOf(index: number): string {
  return String(index).padStart(INDEX_DIGITS, "0");
}
