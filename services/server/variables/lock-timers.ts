import { err, noLeader, ok, type Result, type TimerHandle } from "#core/base";
import { type StoredLock, type StoredVariable, VariableChange } from "#core/model";
import { empty } from "#core/schema";
import { type ChangeSet, rowKey } from "#core/store";
import type { VariablePorts } from "./ports.ts";

const RETRY_MS = 1_000;

interface Countdown {
  timer: TimerHandle;
  /** True once the expiry or release has been proposed. A renewal is then too late, even before the state shows it. */
  isOver: boolean;
}

/**
 * Counts down the TTL of each lock, and then its lock delay. Renewals are not written to the log, so a new leader
 * restarts each countdown. A lock may therefore last longer than its holder expects, but it never ends earlier.
 */
export class LockTimers {
  readonly #ports: VariablePorts;
  readonly #countdowns = new Map<string, Countdown>();
  #isLeader = false;

  constructor(ports: VariablePorts) {
    this.#ports = ports;
  }

  lead(isLeader: boolean): void {
    if (isLeader === this.#isLeader) return;
    this.#isLeader = isLeader;
    for (const { timer } of this.#countdowns.values()) timer.cancel();
    this.#countdowns.clear();
    if (isLeader)
      for (const { namespace, path } of this.#ports.store().variables.locked()) this.#restart(namespace, path);
  }

  changed({ rows }: ChangeSet): void {
    if (!this.#isLeader) return;
    for (const { table, namespace, id } of rows) if (table === "variables") this.#restart(namespace, id);
  }

  renew(namespace: string, path: string, lockId: string): Result<StoredVariable> {
    if (!this.#isLeader) return noLeader;
    const variable = this.#ports.store().variables.get(namespace, path);
    if (!variable) return err("not_found", "variable not found");
    const { lock } = variable;
    const hint = "stop the work that the lock protects, and acquire the lock again";
    if (lock && lock.id !== lockId) return err("conflict", "attempting to modify locked variable", { hint });
    if (!lock || this.#isOver(variable)) return err("conflict", "the lock has expired or was released", { hint });
    this.#restart(namespace, path);
    return ok(variable);
  }

  #isOver({ namespace, path, lock }: StoredVariable): boolean {
    return lock?.isExpired === true || this.#countdowns.get(rowKey(namespace, path))?.isOver === true;
  }

  #restart(namespace: string, path: string): void {
    const key = rowKey(namespace, path);
    this.#countdowns.get(key)?.timer.cancel();
    this.#countdowns.delete(key);
    const variable = this.#ports.store().variables.get(namespace, path);
    if (!variable?.lock) return;
    const { lock } = variable;
    const delayMs = Math.ceil((lock.isExpired ? lock.delayNs : lock.ttlNs) / 1e6);
    const countdown: Countdown = {
      isOver: false,
      timer: this.#ports.timers.after(delayMs, () => void this.#end(variable, lock, countdown)),
    };
    this.#countdowns.set(key, countdown);
  }

  /**
   * Expires a lock, or releases it after its delay. A write by the holder also renews the lock, so if one reaches the
   * log first, the check index makes this change fail.
   */
  async #end(variable: StoredVariable, lock: StoredLock, countdown: Countdown): Promise<void> {
    const { namespace, path, modifyIndex: checkIndex } = variable;
    countdown.isOver = true;
    const operation = lock.isExpired ? "release" : "expire";
    const payload = empty(VariableChange, { namespace, path, operation, lock, checkIndex });
    const written = await this.#ports.propose({ name: "variableChange", payload });
    if (!written.ok && this.#countdowns.get(rowKey(namespace, path)) === countdown)
      countdown.timer = this.#ports.timers.after(RETRY_MS, () => void this.#end(variable, lock, countdown));
  }
}
