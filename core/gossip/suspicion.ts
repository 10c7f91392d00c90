/** The shortest and the longest time before a suspect is declared failed (Lifeguard §IV-B). */
export interface SuspicionBounds {
  readonly minMs: number;
  readonly maxMs: number;
  /** The number of independent confirmations that reduce the time to `minMs`. */
  readonly confirmations: number;
}

export function suspicionBounds(
  members: number,
  profile: {
    readonly suspicionMultiplier: number;
    readonly suspicionMaxMultiplier: number;
    readonly probeIntervalMs: number;
  },
): SuspicionBounds {
  const minMs = profile.suspicionMultiplier * Math.max(1, Math.log10(Math.max(1, members))) * profile.probeIntervalMs;
  const wanted = profile.suspicionMultiplier - 2;
  const confirmations = members - 2 < wanted ? 0 : wanted;
  return { minMs, maxMs: profile.suspicionMaxMultiplier * minMs, confirmations };
}

const QUESTIONS_MAX = 3;

/**
 * The suspicion that a member has failed. Its timeout is long at first, and shrinks with every other member that
 * confirms it.
 */
export class Suspicion {
  readonly incarnation: number;
  readonly #bounds: SuspicionBounds;
  #startedMs: number;
  #questions = 0;
  readonly #confirmedBy = new Set<string>();

  constructor(incarnation: number, from: string, bounds: SuspicionBounds, nowMs: number) {
    this.incarnation = incarnation;
    this.#bounds = bounds;
    this.#startedMs = nowMs;
    this.#confirmedBy.add(from);
  }

  get deadlineMs(): number {
    const { minMs, maxMs, confirmations } = this.#bounds;
    if (confirmations === 0) return this.#startedMs + minMs;
    const count = this.#confirmedBy.size - 1;
    const waitMs = maxMs - (maxMs - minMs) * (Math.log(count + 1) / Math.log(confirmations + 1));
    return this.#startedMs + Math.max(minMs, waitMs);
  }

  /** The time at which the suspect is next asked directly: after 1/2, 3/4 and 7/8 of the timeout. */
  get questionMs(): number {
    if (this.#questions >= QUESTIONS_MAX) return Number.POSITIVE_INFINITY;
    return this.#startedMs + (this.deadlineMs - this.#startedMs) * (1 - 0.5 ** (this.#questions + 1));
  }

  asked(): void {
    this.#questions++;
  }

  /** Extends the suspicion, because this process was suspended and could not have heard a refutation. */
  postpone(byMs: number): void {
    this.#startedMs += byMs;
  }

  /** Returns true if this is a new confirmation, which should be passed on to others. */
  confirm(from: string): boolean {
    if (this.#confirmedBy.size > this.#bounds.confirmations || this.#confirmedBy.has(from)) return false;
    this.#confirmedBy.add(from);
    return true;
  }
}
