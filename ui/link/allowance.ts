/** An agent encodes and sends about this many characters a second with 1.5 % of a core. */
const CHARACTERS_PER_SECOND = 120_000;
/** The allowance saves up to this many unused characters, so that even a long list shows a rare change at once. */
const SAVED_MAX = 4_000_000;
/** The shortest pause after an answer. */
export const ANSWER_PAUSE_MS = 400;

/**
 * Bounds the work that all tabs together cause while a region keeps changing. Each query pays for its answer before it
 * asks again. All that are in debt get equal shares, so long lists do not hold up short answers.
 */
export class Allowance {
  #saved = SAVED_MAX;
  #countedAtMs = performance.now();
  #debtors = 0;

  async pay(characters: number, signal: AbortSignal): Promise<void> {
    let owed = characters;
    this.#debtors++;
    do {
      await new Promise((resolve) => setTimeout(resolve, ANSWER_PAUSE_MS));
      owed -= this.#take(owed);
    } while (owed > 0 && !signal.aborted);
    this.#debtors--;
  }

  refill(): void {
    this.#saved = SAVED_MAX;
  }

  #take(wanted: number): number {
    const nowMs = performance.now();
    const saved = Math.min(SAVED_MAX, this.#saved + ((nowMs - this.#countedAtMs) * CHARACTERS_PER_SECOND) / 1000);
    const taken = Math.min(wanted, saved / this.#debtors);
    [this.#saved, this.#countedAtMs] = [saved - taken, nowMs];
    return taken;
  }
}
