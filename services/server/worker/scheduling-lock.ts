/**
 * Lets one worker schedule at a time. Two plans that are made at the same time would choose the same nodes, because the
 * resources of a plan are counted only once it is submitted. A slow evaluation takes that risk to let others go first.
 */
export class SchedulingLock {
  readonly #waiting: ((guard: Disposable) => void)[] = [];
  #isTaken = false;

  /** Resolves when the caller holds the lock. Disposing of the returned object releases it. */
  acquire(): Promise<Disposable> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      this.#grantNext();
    });
  }

  #grantNext(): void {
    const first = this.#isTaken ? undefined : this.#waiting.shift();
    if (!first) return;
    this.#isTaken = true;
    let isOver = false;
    const end = (): void => {
      if (isOver) return;
      isOver = true;
      this.#isTaken = false;
      this.#grantNext();
    };
    first({ [Symbol.dispose]: end });
  }
}
