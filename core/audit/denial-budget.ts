const WINDOW_MS = 10 * 60_000;
/** The maximum number of senders whose suppressed denials are counted by name. The rest are counted as "others". */
const NAMED_SENDERS_MAX = 10;

/**
 * Limits how many denied requests are written to the audit log in ten minutes, per sender and in total, and counts the
 * rest.
 */
export class DenialBudget {
  readonly #limits: { readonly each: number; readonly all: number };
  readonly #used = new Map<string, number>();
  readonly #suppressed = new Map<string, number>();
  #total = 0;
  #windowEndMs = 0;

  constructor(limits: { readonly each: number; readonly all: number }) {
    this.#limits = limits;
  }

  /** Uses up one line of the budget. Returns false if none is left. */
  admits(sender: string, nowMs: number): boolean {
    if (nowMs >= this.#windowEndMs) this.#startWindow(nowMs);
    const used = this.#used.get(sender) ?? 0;
    if (used >= this.#limits.each || this.#total >= this.#limits.all) return false;
    this.#used.set(sender, used + 1);
    this.#total += 1;
    return true;
  }

  suppress(sender: string): void {
    const name = this.#suppressed.has(sender) || this.#suppressed.size < NAMED_SENDERS_MAX ? sender : "others";
    this.#suppressed.set(name, (this.#suppressed.get(name) ?? 0) + 1);
  }

  /** Returns the counts since the last call. */
  takeSuppressed(): { readonly count: number; readonly senders: Readonly<Record<string, number>> } {
    const senders = Object.fromEntries(this.#suppressed);
    this.#suppressed.clear();
    return { count: Object.values(senders).reduce((sum, count) => sum + count, 0), senders };
  }

  #startWindow(nowMs: number): void {
    this.#windowEndMs = nowMs + WINDOW_MS;
    this.#used.clear();
    this.#total = 0;
  }
}
