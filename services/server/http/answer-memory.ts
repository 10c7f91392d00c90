import { CallerQuota } from "#core/api";

/**
 * The maximum total length, in characters, of the long lists and the answers of nodes that are being built or sent: for
 * one caller, and for all callers together.
 */
const CALLER_LENGTH_MAX = 256 * 1024 * 1024;
const TOTAL_LENGTH_MAX = 512 * 1024 * 1024;

/**
 * Lists up to this length do not count against the quota, so that slow readers of long lists cannot keep other callers
 * from getting a short page.
 */
const FREE_LENGTH = 64 * 1024;

export function listLengthQuota(): CallerQuota {
  return new CallerQuota(CALLER_LENGTH_MAX, TOTAL_LENGTH_MAX);
}

/**
 * The part of the shared memory for lists that one answer uses. It is released when the answer has been sent or
 * abandoned.
 */
export class AnswerMemory {
  readonly #quota: CallerQuota;
  readonly #caller: string;
  #length = 0;
  #isClosed = false;

  constructor(quota: CallerQuota, caller: string) {
    this.#quota = quota;
    this.#caller = caller;
  }

  /** Reserves `length` more characters. Returns false if the quota is used up, or if the caller has hung up. */
  take(length: number): boolean {
    const counted = countedOf(this.#length + length) - countedOf(this.#length);
    if (this.#isClosed || (counted > 0 && !this.#quota.take(this.#caller, counted))) return false;
    this.#length += length;
    return true;
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#quota.release(this.#caller, countedOf(this.#length));
  }
}

function countedOf(length: number): number {
  return length > FREE_LENGTH ? length : 0;
}
