import { existsSync } from "node:fs";
import { constants } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { failureOf, type Logger } from "#core/base";
import { type ProcessIdentity, sendSignal } from "#client/process";
import { findSplicers, type LockWait, lockWaitOf } from "./lock-waits.ts";
import { recordedRuns, runOfPipe } from "./places.ts";
import { recordedProcesses } from "./run.ts";
import { killProcesses } from "./watchdog.ts";

const LOOK_EVERY_MS = 100;
/** The time for which the holder of a lock is suspended, so that the supervisor can take the lock. */
const SUSPEND_MS = 5;
/**
 * A run is killed if the supervisor had to be freed this often within `RECENT_LOOKS`. The limit is for the whole node,
 * because many tasks could otherwise take turns.
 */
const BLOCKS_MAX = 25;
const RECENT_LOOKS = 100;
const WARNED_MAX = 1000;

const CAUSE = "its output pipe was locked by a waiting splice or sendfile call, which holds up all tasks of the node";
const ADVICE = "make the program use write for its output, or pipe the output through `dd bs=64k`";

/**
 * Frees a supervisor that waits for the kernel's lock of a task's pipe. A task holds that lock for as long as it waits in
 * splice(2) for a socket. Neither O_NONBLOCK nor SIGKILL ends the supervisor's wait, so the agent must act on the task.
 */
export class PipeGuard {
  readonly #runs: string;
  readonly #logger: Logger;
  readonly #notify: (runId: string, message: string) => void;
  readonly #watched = new Set<number>();
  readonly #warned = new Set<string>();
  #blocks: { readonly runId: string; readonly look: number }[] = [];
  #looks = 0;
  #isClosed = false;

  constructor(runs: string, logger: Logger, notify: (runId: string, message: string) => void) {
    this.#runs = runs;
    this.#logger = logger;
    this.#notify = notify;
  }

  /** Watches a supervisor until it is gone. Even one that was killed needs the locks, to close its pipes. */
  watch(pid: number | undefined): void {
    if (pid === undefined || this.#watched.has(pid)) return;
    this.#watched.add(pid);
    void this.#follow(pid).finally(() => this.#watched.delete(pid));
  }

  close(): void {
    this.#isClosed = true;
  }

  async #follow(pid: number): Promise<void> {
    let previous: LockWait | undefined;
    // This check needs no file descriptor, so the watch does not end when the agent runs out of them.
    while (!this.#isClosed && existsSync(`/proc/${pid}`)) {
      this.#looks++;
      const wait = lockWaitOf(pid);
      if (wait)
        await this.#free(pid, wait, wait.id === previous?.id).catch((error: unknown) =>
          this.#logger.log("debug", `the holder of a pipe's lock cannot be found: ${failureOf(error).message}`),
        );
      previous = wait;
      await sleep(LOOK_EVERY_MS, undefined, { ref: false });
    }
  }

  async #free(pid: number, wait: LockWait, isLasting: boolean): Promise<void> {
    const owner = runOfPipe(wait.path);
    // If the wait lasts, the pipe is not known, or its owner has passed it to another task.
    const suspects = isLasting ? recordedRuns(this.#runs) : owner === undefined ? [] : [owner];
    const splicers = await findSplicers(suspects.flatMap((runId) => recordedProcesses(this.#runs, runId) ?? []));
    // Every write holds the lock for a moment, which is nobody's fault.
    if (splicers.length === 0 || lockWaitOf(pid)?.id !== wait.id) return;
    interrupt(splicers);
    if (owner !== undefined) return this.#blame(owner);
    this.#logger.log("warn", "the supervisor could not open or close a locked pipe; interrupted the possible holders", {
      threads: splicers.map((splicer) => splicer.pid).join(","),
    });
  }

  #blame(runId: string): void {
    if (this.#warned.size >= WARNED_MAX) this.#warned.clear();
    if (!this.#warned.has(runId)) this.#report(runId, "the task was interrupted for a moment");
    this.#warned.add(runId);
    this.#blocks = this.#blocks.filter(({ look }) => this.#looks - look < RECENT_LOOKS);
    this.#blocks.push({ runId, look: this.#looks });
    if (this.#blocks.length >= BLOCKS_MAX) this.#killWorst();
  }

  #killWorst(): void {
    const blamed = this.#blocks.map(({ runId }) => runId);
    const count = (runId: string): number => blamed.filter((other) => other === runId).length;
    const worst = blamed.reduce((left, right) => (count(right) > count(left) ? right : left));
    this.#blocks = this.#blocks.filter(({ runId }) => runId !== worst);
    const processes = recordedProcesses(this.#runs, worst);
    if (processes === undefined) return;
    this.#report(worst, "the task was killed after repeated interruptions");
    killProcesses(processes);
  }

  #report(runId: string, action: string): void {
    this.#logger.log("warn", `${action}, because ${CAUSE}`, { run: runId, hint: ADVICE });
    this.#notify(runId, `${action}, because ${CAUSE}; ${ADVICE}`);
  }
}

/**
 * Makes processes leave their system calls, which the kernel repeats afterwards. The pause blocks the agent, so that it
 * cannot shut down or begin to wait for a disk while they are suspended.
 */
function interrupt(processes: readonly ProcessIdentity[]): void {
  for (const target of processes) sendSignal(target, constants.signals.SIGSTOP);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, SUSPEND_MS);
  for (const target of processes) sendSignal(target, constants.signals.SIGCONT);
}
