import { type Failure, ok, type Result, type TimerHandle } from "#core/base";
import { isExpendable, nextRotationStep, type RotationRules } from "#core/keyring";
import type { RootKey } from "#core/model";
import type { KeyUser } from "./cipher.ts";
import type { KeyringPorts } from "./ports.ts";
import type { RootKeys } from "./root-keys.ts";

const RETRY_MS = 10_000;

export interface UpkeepRules extends RotationRules {
  readonly intervalMs: number;
}

/** The leader's duties for the keyring. Each round depends only on the stored state, so a restart loses no work. */
export class Upkeep {
  readonly users: KeyUser[] = [];
  readonly #ports: KeyringPorts;
  readonly #keys: RootKeys;
  readonly #rules: UpkeepRules;
  #isLeader = false;
  #timer: TimerHandle | undefined;
  #round: Promise<void> = Promise.resolve();
  #reported = new Set<string>();

  constructor(ports: KeyringPorts, keys: RootKeys, rules: UpkeepRules) {
    this.#ports = ports;
    this.#keys = keys;
    this.#rules = rules;
  }

  lead(isLeader: boolean): void {
    this.#isLeader = isLeader;
    void this.run();
  }

  /** Runs a round after the current one. */
  run(): Promise<void> {
    this.#round = this.#round.then(() => this.#runRound());
    return this.#round;
  }

  async #runRound(): Promise<void> {
    this.#timer?.cancel();
    if (!this.#isLeader) return;
    const { store, clock, timers } = this.#ports;
    const results = [await this.#ensureReadableKey(), await this.#rotateIfDue(), ...(await this.#moveKeys())];
    for (const key of store().rootKeys.all)
      results.push(await this.#keys.material.unwrap(key), await this.#retire(key));
    if (!this.#isLeader) return;
    const failures = results.flatMap((result) => (result.ok ? [] : [result.failure]));
    this.#report(failures);
    const dueMs = nextRotationStep(store(), this.#rules, clock.nowMs())?.dueMs ?? Infinity;
    const delayMs = failures.length > 0 ? RETRY_MS : Math.max(0, dueMs - clock.nowMs());
    this.#timer = timers.after(Math.min(delayMs, this.#rules.intervalMs), () => void this.run());
  }

  /** Replaces an active key whose wrapping key is lost. Otherwise, no task with an identity could be placed again. */
  async #ensureReadableKey(): Promise<Result<unknown>> {
    const active = await this.#keys.active();
    if (!active.ok) return active;
    const unwrapped = await this.#keys.material.unwrap(active.value);
    if (unwrapped.ok || unwrapped.failure.code !== "corrupt") return unwrapped;
    // If the old key is still in memory, this is the last chance to re-encrypt its data, so request a full rotation.
    const isFull = (await this.#keys.material.dataKey(active.value)).ok;
    const rotated = await this.#keys.rotate({ isFull });
    if (rotated.ok)
      this.#ports.logger.log("warn", `root key ${rotated.value.key.keyId} replaces a key that cannot be read`, {
        hint: "back up the new wrapping key",
      });
    return rotated;
  }

  async #moveKeys(): Promise<Result<unknown>[]> {
    const { store, wrapper, logger } = this.#ports;
    const results: Result<unknown>[] = [];
    for (const key of store().rootKeys.all)
      if (!wrapper.isCurrent(key.dataKey)) results.push(await this.#keys.rewrap(key));
    if (results.length > 0 && results.every((result) => result.ok))
      logger.log("info", `all root keys have moved to the provider ${wrapper.provider}`);
    return results;
  }

  async #rotateIfDue(): Promise<Result<unknown>> {
    const { store, propose, clock } = this.#ports;
    const step = nextRotationStep(store(), this.#rules, clock.nowMs());
    if (!step || step.dueMs > clock.nowMs()) return ok(undefined);
    if (step.kind === "prepublish") return this.#keys.rotate({ publishTimeMs: step.publishTimeMs });
    return propose({ name: "rootKeyActivate", payload: { keyId: step.keyId } });
  }

  async #retire(key: RootKey): Promise<Result<unknown>> {
    const { store, propose, clock } = this.#ports;
    if (key.state === "rekeying") return this.#rekey(key.keyId);
    if (this.#hasData(key.keyId) || !isExpendable(store(), key, this.#rules, clock.nowMs())) return ok(undefined);
    return propose({ name: "rootKeyRemove", payload: { keyId: key.keyId, isForced: false } });
  }

  async #rekey(keyId: string): Promise<Result<unknown>> {
    for (const user of this.users) {
      const done = await user.reencrypt(keyId);
      if (!done.ok) return done;
    }
    if (this.#hasData(keyId)) return ok(undefined);
    const written = await this.#ports.propose({ name: "rootKeyRekeyed", payload: { keyId } });
    // Only writes that began before the rotation can still use the old key, so this recursion ends.
    return written.ok && this.#hasData(keyId) ? this.#rekey(keyId) : written;
  }

  #hasData(keyId: string): boolean {
    return this.users.some((user) => user.usesKey(keyId));
  }

  /** Logs the failures that are new since the last round, so that a lasting problem is logged only once. */
  #report(failures: readonly Failure[]): void {
    const hints = new Map(failures.map(({ message, hint }) => [message, hint]));
    for (const [message, hint] of hints)
      if (!this.#reported.has(message)) this.#ports.logger.log("error", message, { hint });
    this.#reported = new Set(hints.keys());
  }
}
