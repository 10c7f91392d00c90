const DOT = 0x2e;
const LINE_ENDS = [0x0a, 0x0d];

/**
 * Finds escape sequences in what the user types, as ssh does. At the beginning of a line, the escape character followed
 * by a dot ends the session, and typing the character twice sends it once.
 */
export class Escapes {
  readonly #escape: number;
  #state: "line-start" | "escaped" | "in-line" = "line-start";

  constructor(escape: number) {
    this.#escape = escape;
  }

  /** Returns the bytes to pass on, or undefined if the user wants to end the session. */
  filter(typed: Uint8Array): Buffer | undefined {
    const passed: number[] = [];
    for (const byte of typed) {
      if (this.#state === "line-start" && byte === this.#escape) {
        this.#state = "escaped";
        continue;
      }
      if (this.#state === "escaped" && byte === DOT) return undefined;
      if (this.#state === "escaped" && byte !== this.#escape) passed.push(this.#escape);
      passed.push(byte);
      this.#state = LINE_ENDS.includes(byte) ? "line-start" : "in-line";
    }
    return Buffer.from(passed);
  }
}
