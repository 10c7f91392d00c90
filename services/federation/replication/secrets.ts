import { err, type Failure, ok, type Result, utf8Encode } from "#core/base";
import type { SharedRow } from "#core/model";
import { batchesWithoutSecrets, completesRow, type Step } from "#core/sharing";
import type { LocalRules } from "./local-rules.ts";
import { MESSAGE_TIMEOUT_MS, messages } from "./messages.ts";

/** The longest time for which a transfer waits for the keyring. */
const KEYRING_MS = 1000;
/** The pause after a request for missing secrets that has brought none. */
const PAUSE_MS = 5000;
const TOO_SLOW = err("timeout", "the keyring does not answer in time");

/**
 * Encrypts the secrets that a follower receives. A region checks tokens by their hashes, so rows are stored without
 * their secrets if a keyring cannot be used, and a revocation never waits for one. The secrets are fetched later.
 */
export class Secrets {
  /** The reason why this region's keyring could not be used at the latest attempt. */
  problem: Failure | undefined;
  readonly #local: LocalRules;
  readonly #signal: AbortSignal;
  /** The batches take turns, so that secrets which the authority has lost do not keep others from being fetched. */
  #waiting: (readonly string[])[] = [];
  #isFetching = false;

  constructor(local: LocalRules, signal: AbortSignal) {
    this.#local = local;
    this.#signal = signal;
  }

  /** Returns the rows with encrypted secrets, or undefined if the keyring fails or is slow. */
  async encryptInTime(rows: Step["rows"]): Promise<SharedRow[] | undefined> {
    if (!rows.some(({ secret }) => secret)) return withoutSecrets(rows);
    const encrypted = await new Promise<Result<SharedRow[]>>((resolve, reject) => {
      const timer = this.#local.ports.timers.after(KEYRING_MS, () => resolve(TOO_SLOW));
      void this.#encrypt(rows)
        .finally(() => timer.cancel())
        .then(resolve, reject);
    });
    this.#note(encrypted);
    return encrypted.ok ? encrypted.value : undefined;
  }

  /** Begins to fetch the missing secrets, unless that is already under way. */
  fetchInBackground(source: string): void {
    if (this.#isFetching) return;
    if (this.#waiting.length === 0) this.#waiting = batchesWithoutSecrets(this.#local.ports.store());
    if (this.#waiting.length === 0) this.problem = undefined;
    else void this.#fetchWaiting(source);
  }

  /** Fetches the secrets of some rows, and returns how many have arrived. */
  async fetch(keys: readonly string[], source: string): Promise<Result<number>> {
    const { regions, store, propose } = this.#local.ports;
    const options = { timeoutMs: MESSAGE_TIMEOUT_MS, signal: this.#signal };
    const sent = await regions.send(source, messages.secrets, { keys }, options);
    if (!sent.ok) return sent;
    const wanted = (sent.value.rows ?? []).filter((row) => row.secret && completesRow(store(), row));
    if (wanted.length === 0) return ok(0);
    const rows = await this.#encrypt(wanted);
    this.#note(rows);
    const written = rows.ok ? await propose({ name: "secretsCopy", payload: { rows: rows.value } }) : rows;
    return written.ok ? ok(wanted.length) : written;
  }

  async #fetchWaiting(source: string): Promise<void> {
    this.#isFetching = true;
    for (let keys = this.#waiting.shift(); keys && !this.#signal.aborted; keys = this.#waiting.shift()) {
      const fetched = await this.fetch(keys, source);
      if (!fetched.ok || fetched.value === 0) await this.#local.until(() => false, PAUSE_MS, this.#signal);
    }
    this.#isFetching = false;
  }

  async #encrypt(received: Step["rows"]): Promise<Result<SharedRow[]>> {
    const rows: SharedRow[] = [];
    for (const { key, content, secret } of received) {
      const encrypted = secret
        ? await this.#local.ports.secrets.encrypt(utf8Encode(secret.reveal("disk")), key)
        : ok(null);
      if (!encrypted.ok) return encrypted;
      rows.push({ key, content, encrypted: encrypted.value });
    }
    return ok(rows);
  }

  #note(encrypted: Result<unknown>): void {
    const problem = encrypted.ok
      ? undefined
      : { ...encrypted.failure, message: `the rules are copied without their secrets: ${encrypted.failure.message}` };
    if (problem && !this.problem) this.#local.ports.logger.log("warn", problem.message, { hint: problem.hint });
    this.problem = problem;
  }
}

export function withoutSecrets(rows: Step["rows"]): SharedRow[] {
  return rows.map(({ key, content }) => ({ key, content, encrypted: null }));
}
