import sortedBtree from "sorted-btree";
import type { Walk } from "./walk.ts";

type Tree<T> = InstanceType<typeof sortedBtree.default<string, T>>;
type TreeClass = typeof sortedBtree.default;

/**
 * The package is a CommonJS module. Depending on the loader, its default import is the class itself or an object that
 * contains the class.
 */
const BTree = (typeof sortedBtree === "function" ? sortedBtree : sortedBtree.default) as TreeClass;
export const SEPARATOR = "\u0000";
/** Sorts after every character that a key may contain. */
const LAST = "\uffff";
const VERSION_DIGITS = 16;

/** Returns the key of a row: its namespace and id, separated by a NUL character, which neither of them may contain. */
export function rowKey(namespace: string, ...parts: readonly string[]): string {
  // Unlike `+`, `join` makes a flat string, which the tree can compare without following a further pointer.
  return [namespace, ...parts].join(SEPARATOR);
}

/** Returns the key of a job version in `jobVersions` and `submissions`. */
export function versionKey(namespace: string, id: string, version: number): string {
  return rowKey(namespace, id, String(version).padStart(VERSION_DIGITS, "0"));
}

/** Immutable rows, ordered by key. `clone` takes constant time, because the copies share their structure. */
export class RowTable<T> {
  readonly #rows: Tree<T>;

  constructor(rows: Tree<T> = new BTree<string, T>(undefined, compareKeys)) {
    this.#rows = rows;
  }

  get size(): number {
    return this.#rows.size;
  }

  get(key: string): T | undefined {
    return this.#rows.get(key);
  }

  set(key: string, row: T): void {
    this.#rows.set(key, row);
  }

  delete(key: string): boolean {
    return this.#rows.delete(key);
  }

  /** Returns the rows in the order of their keys. `prefix` limits the result to keys that begin with it. */
  *values(prefix = "", { from = "", isReversed = false }: Walk = {}): Generator<T> {
    const end = prefix + LAST;
    const rows = isReversed
      ? this.#rows.entriesReversed(from === "" || from > end ? end : from)
      : this.#rows.entries(from > prefix ? from : prefix);
    for (const [key, row] of rows) {
      if (!key.startsWith(prefix)) return;
      yield row;
    }
  }

  clone(): RowTable<T> {
    return new RowTable(this.#rows.clone());
  }
}

function compareKeys(left: string, right: string): number {
  return left < right ? -1 : left === right ? 0 : 1;
}
