import { rowKey, RowTable, SEPARATOR } from "./row-table.ts";
import type { Walk } from "./walk.ts";

const INDEX_DIGITS = 16;

/**
 * A `RowTable` whose rows can also be read in the order of a log index, such as their `createIndex`. Rows that have a
 * namespace are also ordered within it.
 */
export class SequencedTable<T> extends RowTable<T> {
  readonly #indexOf: (row: T) => number;
  readonly #keys = new RowTable<string>();
  readonly #keysByNamespace = new RowTable<string>();

  constructor(indexOf: (row: T) => number) {
    super();
    this.#indexOf = indexOf;
  }

  override set(key: string, row: T): void {
    const known = this.get(key);
    const index = this.#indexOf(row);
    if (known === undefined || this.#indexOf(known) !== index) {
      if (known !== undefined) this.#forget(key, known);
      const [place, namespace] = [placeOf(index, key), namespaceOf(row)];
      this.#keys.set(place, key);
      if (namespace !== undefined) this.#keysByNamespace.set(rowKey(namespace, place), key);
    }
    super.set(key, row);
  }

  override delete(key: string): boolean {
    const known = this.get(key);
    if (known !== undefined) this.#forget(key, known);
    return super.delete(key);
  }

  /**
   * Returns the rows of a namespace, or of all, in the order of their indexes. `from` has the form `index.key`. The
   * iteration reads a copy of the table, so changes during it have no effect on the result.
   */
  *sequence({ from, isReversed = false }: Walk = {}, namespace?: string): Generator<T> {
    const rows = this.clone();
    const [keys, prefix] = namespace === undefined ? [this.#keys, ""] : [this.#keysByNamespace, rowKey(namespace, "")];
    const dot = from?.indexOf(".") ?? 0;
    const start = from === undefined ? undefined : prefix + placeOf(Number(from.slice(0, dot)), from.slice(dot + 1));
    for (const key of keys.clone().values(prefix, { from: start, isReversed })) yield rows.get(key) as T;
  }

  #forget(key: string, row: T): void {
    const place = placeOf(this.#indexOf(row), key);
    this.#keys.delete(place);
    this.#keysByNamespace.delete(rowKey(namespaceOf(row) ?? "", place));
  }
}

function namespaceOf(row: unknown): string | undefined {
  return (row as { readonly namespace?: string }).namespace;
}

function placeOf(index: number, key: string): string {
  return String(index).padStart(INDEX_DIGITS, "0") + SEPARATOR + key;
}
