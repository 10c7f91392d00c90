import { type Failure, failure, type Result } from "#core/base";
import type { Variable } from "#core/model";
import { parseDuration } from "#core/values";
import type { Context } from "#cli/shell";
import { putVariable } from "./write.ts";

/** A lock is renewed several times per TTL, so that it survives a few failed renewals. */
const RENEWALS_PER_TTL = 5;

/** Renews a lock, and notices when it is lost. */
export class Lease {
  readonly lost: Promise<Failure>;
  readonly delayMs: number;
  readonly #context: Context;
  readonly #held: Variable;
  readonly #ttlMs: number;
  readonly #renewals: NodeJS.Timeout;
  #deadline: NodeJS.Timeout | undefined;
  #confirmedAtMs = 0;
  #lose: (reason: Failure) => void = () => undefined;

  constructor(context: Context, held: Variable, askedAtMs: number) {
    this.#context = context;
    this.#held = { ...held, items: null };
    this.#ttlMs = Number(parseDuration(String(held.lock?.ttl))) / 1e6;
    this.delayMs = Number(parseDuration(String(held.lock?.lockDelay))) / 1e6;
    this.lost = new Promise((resolve) => (this.#lose = resolve));
    this.#renewals = setInterval(() => void this.#renew(), this.#ttlMs / RENEWALS_PER_TTL).unref();
    this.#confirm(askedAtMs);
  }

  /** The answer that granted the lock may have taken longer than its TTL. */
  get hasExpired(): boolean {
    return performance.now() >= this.#confirmedAtMs + this.#ttlMs;
  }

  release(): Promise<Result<unknown>> {
    clearInterval(this.#renewals);
    return putVariable(this.#context, this.#held, { "lock-release": true });
  }

  async #renew(): Promise<void> {
    const askedAtMs = performance.now();
    const renewed = await putVariable(this.#context, this.#held, { "lock-renew": true });
    if (renewed.ok) this.#confirm(askedAtMs);
    else if (["conflict", "not_found"].includes(renewed.failure.code)) this.#lose(renewed.failure);
  }

  /**
   * Extends the deadline after the lock was acquired or renewed. The TTL is counted from when the request was sent. The
   * server cannot have started its own timer any earlier, so the lock never expires there first.
   */
  #confirm(askedAtMs: number): void {
    this.#confirmedAtMs = Math.max(this.#confirmedAtMs, askedAtMs);
    clearTimeout(this.#deadline);
    const reason = failure("timeout", "no server has renewed the lock within its TTL", {
      hint: "check the connection to the agent, or choose a longer -ttl",
    });
    const leftMs = Math.max(0, this.#confirmedAtMs + this.#ttlMs - performance.now());
    this.#deadline = setTimeout(() => this.#lose(reason), leftMs).unref();
  }
}
