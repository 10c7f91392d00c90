import { type Failure, ok, type Result, type Secret } from "#core/base";
import { outageVerdict } from "#core/leases";
import { Alarm } from "./alarm.ts";
import { ENDED } from "./cluster.ts";
import type { Grant } from "./grant.ts";
import { logIn, type SessionScope } from "./login.ts";

const KEY = "token";
const REFUSALS = new Set(["invalid", "denied", "not_found"]);

/** The token that a task sees. The task logs in again when the token cannot be renewed. */
export class TaskToken {
  readonly #scope: SessionScope;
  readonly #alarm: Alarm;
  /** These functions are called after each attempt to log in, and when the token proves to be valid. */
  readonly #listeners = new Set<() => void>();
  #grant: Grant | undefined;
  #failure: Failure | undefined;
  #verifying: Promise<void> | undefined;

  constructor(scope: SessionScope) {
    this.#scope = scope;
    this.#alarm = new Alarm(scope.cluster.ports.timers);
    this.#grant = scope.manager.heldBy(scope.task.name, KEY);
    scope.signal.addEventListener("abort", () => this.#alarm.stop());
  }

  get grant(): Grant | undefined {
    return this.#grant;
  }

  /** The reason why the last login has failed, if it has. */
  get failure(): Failure | undefined {
    return this.#failure;
  }

  async keepLoggedIn(): Promise<void> {
    let failures = 0;
    while (!this.#alarm.isStopped()) {
      if (this.#grant?.isUsable === false) await this.#grant.tryLastRenewal();
      if (this.#alarm.isStopped()) return;
      if (this.#grant?.isUsable) {
        // `forStart` may be waiting, because the token seemed to have expired before it was renewed.
        for (const listener of this.#listeners) listener();
        await this.#alarm.sleep(Infinity, this.#grant.listeners);
      } else if (await this.#replace()) failures = 0;
      else await this.#scope.cluster.pause(this.#alarm, failures++);
    }
  }

  /**
   * Returns the token with which the task starts, and waits for a valid one if necessary. During an outage, a task that
   * restarts gets the token that it had.
   */
  async forStart(signal: AbortSignal): Promise<Result<Secret>> {
    const { cluster } = this.#scope;
    const alarm = new Alarm(cluster.ports.timers);
    signal.addEventListener("abort", alarm.ring);
    try {
      await Promise.race([this.verify(), alarm.sleep(Infinity)]);
      this.#alarm.ring();
      while (!signal.aborted) {
        if (this.#grant && (this.#grant.isUsable || cluster.outage !== undefined)) return ok(this.#grant.caller.token);
        await alarm.sleep(Infinity, this.#listeners);
        if (this.#failure && REFUSALS.has(this.#failure.code)) return { ok: false, failure: this.#failure };
      }
      return ENDED;
    } finally {
      signal.removeEventListener("abort", alarm.ring);
    }
  }

  /** Retires the token if Vault no longer knows it. */
  verify(): Promise<void> {
    return (this.#verifying ??= this.#lookUp().finally(() => (this.#verifying = undefined)));
  }

  async #lookUp(): Promise<void> {
    const { cluster, manager } = this.#scope;
    const grant = this.#grant;
    if (!grant?.isUsable) return;
    const found = await cluster.upkeep(manager.allocId, { ...grant.caller, path: "auth/token/lookup-self" });
    if (!found.ok && found.failure.code === "denied") grant.retire();
  }

  async #replace(): Promise<boolean> {
    this.#grant?.retire();
    const granted = await logIn(this.#scope, KEY);
    if (granted.ok) this.#adopt(granted.value);
    else this.#report(granted.failure);
    this.#failure = granted.ok ? undefined : granted.failure;
    for (const listener of this.#listeners) listener();
    return granted.ok;
  }

  #adopt(grant: Grant): void {
    const { task, manager, signal } = this.#scope;
    const tokenTerm = task.block.allowTokenExpiration ? undefined : grant.record.tokenTerm;
    if (!signal.aborted) grant.change({ holders: [task.name], tokenTerm });
    void manager.maintain(grant);
    if (signal.aborted) return;
    if (this.#grant) manager.retireBorrowers(this.#grant);
    this.#grant = grant;
    task.tokenChanged();
  }

  #report({ code, message }: Failure): void {
    const { task, cluster, signal } = this.#scope;
    // A refused first login, and an outage after the first login, are reported by other events.
    if (signal.aborted || (this.#grant ? cluster.outage !== undefined : REFUSALS.has(code))) return;
    const countdown = { leaseEndMs: this.#grant?.endMs ?? Infinity, nowMs: cluster.ports.clock.nowMs() };
    const hint = REFUSALS.has(code) ? "; check the role, and run `drover setup vault -check`" : "";
    if (outageVerdict(task.block.onOutage, countdown) === "stop")
      task.stop(`the token has expired, and on_outage is "stop": ${message}`);
    else if (code !== this.#failure?.code) task.tell(`waiting for a token: ${message}${hint}`);
  }
}
