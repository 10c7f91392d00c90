import type { Logger } from "#core/base";
import type { TaskMachine } from "#core/runner";
import type { Driver } from "#client/driver/contract";
import type { NamedTimers } from "./named-timers.ts";

const KILL_EVERY_MS = 1_000;

interface KillSignalsPorts {
  readonly machine: Pick<TaskMachine, "spec" | "liveRun">;
  readonly task: { readonly name: string; readonly driver: Driver; runId(run: number): string };
  readonly host: { readonly timers: NamedTimers; readonly logger: Logger };
  readonly armTimeout: (delayMs: number) => void;
}

/**
 * Tells a task to end. SIGKILL is repeated until it is delivered, because nothing else would end the task. Another
 * signal is repeated only if it has failed, because many programs skip their cleanup at the second one.
 */
export class KillSignals {
  readonly #ports: KillSignalsPorts;
  /** Resolves when the driver has delivered the latest signal, or has failed to. */
  #signalled: Promise<void> = Promise.resolve();
  #latestSignal = "";
  /** The latest run to which this agent has sent a signal, unless that has failed. */
  #signalledRun: number | undefined;
  #timeoutMs = 0;

  constructor(ports: KillSignalsPorts) {
    this.#ports = ports;
  }

  send(run: number, signal: string): void {
    this.#signalled = this.#sendOnce(run, signal);
  }

  /** Counts the kill timeout from the delivery of the kill signal, so that a slow driver does not use it up. */
  async armAfterDelivery(delayMs: number): Promise<void> {
    const { machine, armTimeout } = this.#ports;
    const run = machine.liveRun;
    this.#timeoutMs = delayMs;
    await this.#signalled;
    if (machine.liveRun === run) armTimeout(delayMs);
  }

  /** A stop that overlaps with a takeover or a restart asks for the kill signal twice. */
  async #sendOnce(run: number, signal: string): Promise<void> {
    const isSent = (): boolean => signal !== "SIGKILL" && run === this.#signalledRun;
    if (isSent()) await this.#signalled;
    if (!isSent()) await this.#attempt(run, signal, false);
  }

  async #attempt(run: number, signal: string, isRepeated: boolean): Promise<void> {
    const { machine, task, host, armTimeout } = this.#ports;
    const { driver, name } = task;
    const retry = `${name}/kill-again`;
    host.timers.disarm(retry);
    [this.#signalledRun, this.#latestSignal] = [run, signal];
    const timeoutMs = signal === "SIGKILL" ? 0 : machine.spec.killTimeoutNs / 1e6;
    const sent = await (driver.stop?.(task.runId(run), signal, timeoutMs) ?? driver.signal(task.runId(run), signal));
    const isWanted = (): boolean => machine.liveRun === run && this.#latestSignal === signal;
    // So far, the timeout has only limited the attempts. The task's own time begins now.
    if (sent.ok && isRepeated && signal !== "SIGKILL" && isWanted()) armTimeout(this.#timeoutMs);
    if (sent.ok) return;
    const { code, message } = sent.failure;
    if (isWanted()) this.#signalledRun = undefined;
    if (code === "not_found") return;
    if (!isRepeated) host.logger.log("warn", `signal ${signal} could not be sent to task ${name}: ${message}`);
    if ((signal !== "SIGKILL" && code !== "io" && code !== "unavailable") || !isWanted()) return;
    host.timers.arm(retry, KILL_EVERY_MS, () => {
      if (isWanted()) void this.#attempt(run, signal, true);
    });
  }
}
