import { err, type Logger, type Result } from "#core/base";

/**
 * Refuses users' writes while the disk of the data directory is full. The server itself continues to record changes of
 * running jobs, in the space that the log reserves for this.
 */
export class DiskRoom {
  readonly #folder: string;
  readonly #logger: Logger;
  #refusal: (Result<never> & { readonly ok: false }) | undefined;

  constructor(folder: string, logger: Logger) {
    this.#folder = folder;
    this.#logger = logger;
  }

  /** The failure with which writes are refused, or undefined while there is enough space. */
  get refusal(): (Result<never> & { readonly ok: false }) | undefined {
    return this.#refusal;
  }

  noteLow(isLow: boolean): void {
    if (!isLow) {
      this.#refusal = undefined;
      return this.#logger.log("info", `the disk of ${this.#folder} has room again: writes are accepted`);
    }
    const message = `the disk of ${this.#folder} is full: writes are refused until there is room`;
    const hint = "free some space on that disk; the server notices it within a second and needs no restart";
    this.#refusal = err("unavailable", message, { hint });
    this.#logger.log("error", message, { hint });
  }
}
