import type { TimerHandle } from "#core/base";
import { leaseEnding, outageVerdict } from "#core/leases";
import type { SecretObserver, VaultPorts, VaultTask } from "./contract.ts";

/**
 * Tracks a lease whose replacement has failed although Vault is available. It warns the task, and applies `on_outage`
 * when the lease ends.
 */
export class OverdueLease {
  readonly #endMs: number;
  readonly #task: VaultTask;
  readonly #observer: SecretObserver;
  readonly #ports: VaultPorts;
  #timer: TimerHandle | undefined;
  #reason = "";
  #hasWarned = false;

  constructor(endMs: number, task: VaultTask, observer: SecretObserver, ports: VaultPorts) {
    this.#endMs = endMs;
    this.#task = task;
    this.#observer = observer;
    this.#ports = ports;
  }

  failed(reason: string): void {
    this.#reason = reason;
    if (!this.#hasWarned) this.#decide();
  }

  cancel(): void {
    this.#timer?.cancel();
  }

  #decide(): void {
    const countdown = { leaseEndMs: this.#endMs, nowMs: this.#ports.clock.nowMs() };
    const verdict = outageVerdict(this.#task.block.onOutage, countdown);
    if (verdict === "wait") this.#timer = this.#ports.timers.after(this.#endMs - countdown.nowMs, () => this.#decide());
    // A timer may fire early, which must not repeat the first warning.
    if (verdict === "wait" && this.#hasWarned) return;
    this.#hasWarned = true;
    this.#observer.notReplaced?.(`its lease ${leaseEnding(countdown)}: ${this.#reason}`);
    // Unlike the warning, the stop message omits `#reason`. The reason may quote a path that was built from a secret,
    // and only messages that go through the observer are redacted.
    if (verdict === "stop") this.#task.stop('a lease has ended without a replacement, and on_outage is "stop"');
  }
}
