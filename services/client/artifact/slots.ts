/** The maximum number of simultaneous downloads, each of which is a process. Further downloads wait. */
const DOWNLOADS_MAX = 8;
/** The higher limit for a job that has no running download, so that slow downloads of other jobs do not block it. */
const WITH_FIRST_DOWNLOADS_MAX = 32;

/** Decides when the downloads of a node begin. */
export class Slots {
  /** The job of each running download. */
  readonly #running: string[] = [];
  readonly #waiting = new Map<(isGranted: boolean) => void, string>();

  /** Waits for a slot, which the caller must release. Returns false if `signal` aborts first. */
  take(job: string, signal: AbortSignal): Promise<boolean> {
    return new Promise((resolve) => {
      const giveUp = (): void => answer(false);
      const answer = (isGranted: boolean): void => {
        this.#waiting.delete(answer);
        signal.removeEventListener("abort", giveUp);
        if (isGranted) this.#running.push(job);
        resolve(isGranted);
      };
      if (signal.aborted || this.#hasRoomFor(job)) return answer(!signal.aborted);
      this.#waiting.set(answer, job);
      signal.addEventListener("abort", giveUp);
    });
  }

  release(job: string): void {
    this.#running.splice(this.#running.indexOf(job), 1);
    for (const [answer, next] of this.#waiting) if (this.#hasRoomFor(next)) answer(true);
  }

  #hasRoomFor(job: string): boolean {
    return this.#running.length < (this.#running.includes(job) ? DOWNLOADS_MAX : WITH_FIRST_DOWNLOADS_MAX);
  }
}
