import { assert } from "#core/base";
import { NumberPool } from "./number-pool.ts";

/**
 * Values that many rows share. Each value is stored once, and the rows refer to it by a small number. A value is
 * removed when the last row that uses it is removed, so the table does not grow without limit.
 */
export class SharedValues<T> {
  readonly #numbers = new Map<string, number>();
  readonly #keys: (string | undefined)[] = [];
  readonly #values: (T | undefined)[] = [];
  readonly #uses: number[] = [];
  readonly #pool = new NumberPool();

  get size(): number {
    return this.#numbers.size;
  }

  find(key: string): number | undefined {
    return this.#numbers.get(key);
  }

  at(number: number): T {
    return this.#values[number] as T;
  }

  /** Returns the values that have keys. */
  *values(): Generator<T> {
    for (const number of this.#numbers.values()) yield this.at(number);
  }

  isUsed(number: number): boolean {
    return (this.#uses[number] ?? 0) > 0;
  }

  /**
   * Returns the number of the value for `key` and counts one more use of it. `make` creates the value if nobody uses it
   * yet.
   */
  use(key: string, make: () => T): number {
    const known = this.#numbers.get(key);
    if (known !== undefined) return this.useAgain(known);
    const number = this.add(make());
    this.#numbers.set(key, number);
    this.#keys[number] = key;
    return number;
  }

  /** Adds a value that has no key, so that only this one number refers to it. */
  add(value: T): number {
    const number = this.#pool.take();
    this.#values[number] = value;
    this.#keys[number] = undefined;
    this.#uses[number] = 1;
    return number;
  }

  useAgain(number: number, times = 1): number {
    this.#uses[number] = (this.#uses[number] as number) + times;
    return number;
  }

  drop(number: number): void {
    const left = (this.#uses[number] as number) - 1;
    assert(left >= 0, "a shared value is not dropped more often than it was used");
    this.#uses[number] = left;
    if (left > 0) return;
    const key = this.#keys[number];
    if (key !== undefined) this.#numbers.delete(key);
    this.#pool.giveBack(number);
  }

  recycle(): void {
    this.#pool.recycle((number) => (this.#values[number] = undefined));
  }
}
