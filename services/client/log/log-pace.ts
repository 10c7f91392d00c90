/** The time that each piece of work gets for free. Writing a chunk of output to an ordinary log takes far less. */
const UNCHARGED_MS = 0.5;
/** The time that a log may owe without a pause. It covers rotations and the hiccups of a busy machine. */
const DEBT_MS_MAX = 250;
/** The most that one piece of work is charged, because the whole process may have been suspended in the middle of it. */
const CHARGE_MS_MAX = 10_000;
/** One long call in this time is not charged, because a stalled disk hits whichever log happens to be written. */
const PARDON_INTERVAL_MS = 60_000;
/** A log pauses while more of its work than this waits in the background, because each piece holds a file descriptor. */
const BACKLOG_MAX = 8;
/** Pauses take turns in slices of this length, so that a short one does not wait for the end of a long one. */
const SLICE_MS = 25;

interface Pause {
  readonly remainingMs: number;
  readonly end: () => void;
}

/** The running pause, followed by the waiting ones. All logs share them, as they share the event loop of the process. */
const pauses: Pause[] = [];

/**
 * Measures the time that a log takes, and makes a slow log pause. A task can change its log folder, so it can make any
 * call slow, for example by leaving a huge file to be removed. Meanwhile, the process serves no other task.
 */
export class LogPace {
  readonly #backlog = new Set<Promise<void>>();
  #debtMs = 0;
  #nextPardonMs = 0;

  /** Counts work that continues in the background. */
  track(work: Promise<void>): void {
    this.#backlog.add(work);
    void work.then(() => this.#backlog.delete(work));
  }

  charge<T>(work: () => T): T {
    const beganMs = performance.now();
    try {
      return work();
    } finally {
      const tookMs = Math.min(performance.now() - beganMs, CHARGE_MS_MAX);
      if (tookMs > DEBT_MS_MAX && beganMs >= this.#nextPardonMs)
        this.#nextPardonMs = performance.now() + PARDON_INTERVAL_MS;
      else this.#debtMs = Math.max(0, this.#debtMs + tookMs - UNCHARGED_MS);
    }
  }

  /**
   * Begins a pause if one is due, and returns its end. Pauses last twice the excess time and take turns, so
   * all slow logs together get at most half of the time, however many they are.
   */
  pause(): Promise<void> | undefined {
    if (this.#backlog.size > BACKLOG_MAX) return Promise.race(this.#backlog).then(() => this.pause());
    if (this.#debtMs <= DEBT_MS_MAX) return undefined;
    const remainingMs = Math.ceil(2 * (this.#debtMs - DEBT_MS_MAX));
    this.#debtMs = DEBT_MS_MAX;
    return new Promise((end) => {
      if (pauses.push({ remainingMs, end }) === 1) runPauses();
    });
  }
}

function runPauses(): void {
  if (pauses[0] === undefined) return;
  const { remainingMs, end } = pauses[0];
  const next = (): void => {
    pauses.shift();
    if (remainingMs > SLICE_MS) pauses.push({ remainingMs: remainingMs - SLICE_MS, end });
    else end();
    runPauses();
  };
  setTimeout(next, Math.min(remainingMs, SLICE_MS)).unref();
}
