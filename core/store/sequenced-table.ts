import { RowTable, SEPARATOR } from "./row-table.ts";
import type { Walk } from "./walk.ts";

const INDEX_DIGITS = 16;

/** A `RowTable` whose rows can also be read in the order of a log index, such as their `createIndex`. */
export class SequencedTable<T> extends RowTable<T> {
  readonly #indexOf: (row: T) => number;
  readonly #keys = new RowTable<string>();

  constructor(indexOf: (row: T) => number) {
    super();
    this.#indexOf = indexOf;
  }

  override set(key: string, row: T): void {
    const known = this.get(key);
    const index = this.#indexOf(row);
    if (known === undefined || this.#indexOf(known) !== index) {
      if (known !== undefined) this.#keys.delete(placeOf(this.#indexOf(known), key));
      this.#keys.set(placeOf(index, key), key);
    }
    super.set(key, row);
  }

  override delete(key: string): boolean {
    const known = this.get(key);
    if (known !== undefined) this.#keys.delete(placeOf(this.#indexOf(known), key));
    return super.delete(key);
  }

  /**
   * Returns the rows in the order of their indexes. `from` has the form `index.key`. The iteration reads a copy of the
   * table, so changes during it have no effect on the result.
   */
  *sequence({ from, isReversed = false }: Walk = {}): Generator<T> {
    const rows = this.clone();
    const dot = from?.indexOf(".") ?? 0;
    const start = from === undefined ? undefined : placeOf(Number(from.slice(0, dot)), from.slice(dot + 1));
    for (const key of this.#keys.clone().values("", { from: start, isReversed })) yield rows.get(key) as T;
  }
}

function placeOf(index: number, key: string): string {
  return String(index).padStart(INDEX_DIGITS, "0") + SEPARATOR + key;
}
