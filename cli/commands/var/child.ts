import { spawn } from "node:child_process";
import { constants } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { err, ok, type Result } from "#core/base";

const FORWARDED = ["SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT"] as const;
const EXIT_BY_SIGNAL = 128;
const POLL_MS = 50;

/**
 * Runs a command in its own process group. Signals go to the whole group, so they also reach any programs that the
 * command has started.
 */
export class Child {
  /** Resolves with the exit code. */
  readonly ended: Promise<Result<number>>;
  readonly #pid: number | undefined;

  constructor([program = "", ...args]: readonly string[]) {
    for (const signal of FORWARDED) process.on(signal, () => this.#signal(signal));
    const child = spawn(program, args, { stdio: "inherit", detached: true });
    this.#pid = child.pid;
    this.ended = new Promise((resolve) => {
      child.once("error", ({ message }) => resolve(err("io", `the command cannot be started: ${message}`)));
      child.once("exit", (code, signal) =>
        resolve(ok(signal ? EXIT_BY_SIGNAL + constants.signals[signal] : (code ?? 1))),
      );
    });
  }

  /** Sends SIGTERM to the processes that are left in the group, and kills those that still run after `graceMs`. */
  async stop(graceMs: number): Promise<void> {
    const deadlineMs = performance.now() + graceMs;
    this.#signal("SIGTERM");
    while (this.#signal(0) && performance.now() < deadlineMs) await sleep(POLL_MS);
    this.#signal("SIGKILL");
  }

  /** Sends a signal to the group. Returns false if no process is left in it. */
  #signal(signal: NodeJS.Signals | 0): boolean {
    try {
      return this.#pid !== undefined && process.kill(-this.#pid, signal);
    } catch {
      return false;
    }
  }
}
