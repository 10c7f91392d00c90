import { assert } from "#core/base";

/** An amount beyond the limit of all callers. Only callers that hold at most `each` may use it. */
interface Reserve {
  readonly each: number;
  readonly all: number;
}

/** Counts how much of a shared resource each caller uses, so that one caller cannot use all of it. */
export class CallerQuota {
  readonly each: number;
  readonly #all: number;
  readonly #reserve: Reserve;
  readonly #held = new Map<string, number>();
  #total = 0;

  /** `each` is the limit of one caller, `all` that of all callers together. */
  constructor(each: number, all = Number.POSITIVE_INFINITY, reserve: Reserve = { each: 0, all: 0 }) {
    this.each = each;
    this.#all = all;
    this.#reserve = reserve;
  }

  held(caller: string): number {
    return this.#held.get(caller) ?? 0;
  }

  /** Returns false if the amount would exceed a limit. In that case nothing is taken. */
  take(caller: string, amount = 1): boolean {
    const wanted = this.held(caller) + amount;
    const all = this.#all + (wanted <= this.#reserve.each ? this.#reserve.all : 0);
    if (wanted > this.each || this.#total + amount > all) return false;
    this.#change(caller, amount);
    return true;
  }

  release(caller: string, amount = 1): void {
    this.#change(caller, -amount);
  }

  #change(caller: string, amount: number): void {
    const held = this.held(caller) + amount;
    assert(held >= 0, () => `${caller} gives back more than it held`);
    if (held === 0) this.#held.delete(caller);
    else this.#held.set(caller, held);
    this.#total += amount;
  }
}
