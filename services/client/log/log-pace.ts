/** The time that each piece of work gets for free. Writing a chunk of output to an ordinary log takes far less. */
const FREE_MS = 0.5;
/** The time that a log may owe without a pause. It covers rotations and the hiccups of a busy machine. */
const DEBT_MS_MAX = 250;
/** The most that one piece of work is charged, because the whole process may have been suspended in the middle of it. */
const CHARGE_MS_MAX = 10_000;
/** One long call in this time is not charged, because a stalled disk hits whichever log happens to be written. */
const PARDON_INTERVAL_MS = 60_000;
/** A log pauses while more of its work than this waits in the background, because each piece holds a file descriptor. */
const BACKLOG_MAX = 8;

interface Pause {
  readonly durationMs: number;
  /** Pauses run in this order. A short one overtakes long ones, but not for ever. */
  readonly rank: number;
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
      else this.#debtMs = Math.max(0, this.#debtMs + tookMs - FREE_MS);
    }
  }

  /**
   * Begins a pause if one is due, and returns its end. Pauses last twice the excess time and run one after another, so
   * all slow logs together get at most half of the time, however many they are.
   */
  pause(): Promise<void> | undefined {
    if (this.#backlog.size > BACKLOG_MAX) return Promise.race(this.#backlog).then(() => this.pause());
    if (this.#debtMs <= DEBT_MS_MAX) return undefined;
    const durationMs = Math.ceil(2 * (this.#debtMs - DEBT_MS_MAX));
    this.#debtMs = DEBT_MS_MAX;
    return new Promise((end) => {
      const rank = (pauses[0]?.rank ?? 0) + durationMs;
      pauses.splice(pauses.findLastIndex((other) => other.rank <= rank) + 1, 0, { durationMs, rank, end });
      if (pauses.length === 1) runPauses();
    });
  }
}

function runPauses(): void {
  if (pauses[0] === undefined) return;
  setTimeout(() => {
    pauses.shift()?.end();
    runPauses();
  }, pauses[0].durationMs).unref();
}
