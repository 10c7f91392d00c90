/**
 * Counts the readers that keep slot numbers across changes of the state, such as frozen views. The store must not reuse
 * a freed slot while one of them may still refer to it.
 */
export class Readers {
  /** The readers that began since freed slots were last recycled, and those that began in the period before. */
  #current = { count: 0 };
  #earlier = { count: 0 };

  hold(): Disposable {
    const readers = this.#current;
    let isHeld = true;
    readers.count++;
    return {
      [Symbol.dispose]: () => {
        if (isHeld) readers.count--;
        isHeld = false;
      },
    };
  }

  /**
   * Begins a new period, which lets the store recycle slots. Returns false instead while readers of the earlier period
   * remain, because they may still use the slots that were freed in it.
   */
  beginPeriod(): boolean {
    if (this.#earlier.count > 0) return false;
    this.#earlier = this.#current;
    this.#current = { count: 0 };
    return true;
  }
}
