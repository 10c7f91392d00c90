/** The maximum number of simultaneous downloads, each of which is a process. Further downloads wait. */
const DOWNLOADS_MAX = 8;
/** The higher limit for a job that has no running download, so that slow downloads of other jobs do not block it. */
const WITH_FIRST_DOWNLOADS_MAX = 32;
/** The highest limit, for a namespace that has no running download. One namespace can have any number of jobs. */
const WITH_FIRST_OF_NAMESPACES_MAX = 48;

/** The job for which a download runs. */
export interface Holder {
  readonly namespace: string;
  readonly jobId: string;
}

/** Decides when the downloads of a node begin. */
export class Slots {
  readonly #running: Holder[] = [];
  readonly #waiting = new Map<(isGranted: boolean) => void, Holder>();

  /** Waits for a slot, which the caller must release. Returns false if `signal` aborts first. */
  take(holder: Holder, signal: AbortSignal): Promise<boolean> {
    return new Promise((resolve) => {
      const giveUp = (): void => answer(false);
      const answer = (isGranted: boolean): void => {
        this.#waiting.delete(answer);
        signal.removeEventListener("abort", giveUp);
        if (isGranted) this.#running.push(holder);
        resolve(isGranted);
      };
      if (signal.aborted || this.#hasRoomFor(holder)) return answer(!signal.aborted);
      this.#waiting.set(answer, holder);
      signal.addEventListener("abort", giveUp);
    });
  }

  /** Frees a slot. The namespaces that hold the fewest get it first, and among them the download that came first. */
  release(holder: Holder): void {
    this.#running.splice(
      this.#running.findIndex((other) => isSame(holder, other)),
      1,
    );
    const queue = [...this.#waiting].map(([answer, next]) => ({ answer, next, held: this.#heldBy(next.namespace) }));
    queue.sort((left, right) => left.held - right.held);
    for (const { answer, next } of queue) if (this.#hasRoomFor(next)) answer(true);
  }

  #hasRoomFor(holder: Holder): boolean {
    if (this.#heldBy(holder.namespace) === 0) return this.#running.length < WITH_FIRST_OF_NAMESPACES_MAX;
    const isRunning = this.#running.some((other) => isSame(holder, other));
    return this.#running.length < (isRunning ? DOWNLOADS_MAX : WITH_FIRST_DOWNLOADS_MAX);
  }

  #heldBy(namespace: string): number {
    return this.#running.filter((holder) => holder.namespace === namespace).length;
  }
}

function isSame(left: Holder, right: Holder): boolean {
  return left.namespace === right.namespace && left.jobId === right.jobId;
}
