import { existsSync, realpathSync } from "node:fs";
import { constants } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { failureOf, type Logger } from "#core/base";
import { type ProcessIdentity, sendSignal } from "#client/process";
import {
  descendsFrom,
  findSplicers,
  type LockWait,
  lockWaitOf,
  membersOf,
  membershipOf,
  type Splicer,
} from "./lock-waits.ts";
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
/**
 * A wait counts once for each look that saw it, up to this number. The supervisor pauses a pipe after a long wait, so
 * long waits would otherwise be too rare to reach `BLOCKS_MAX`.
 */
const BLOCKS_PER_WAIT_MAX = 3;
/** A holder outside the run that owns the pipe counts this often, because only a search of the whole machine finds it. */
const BLOCKS_PER_FOREIGN_HOLDER = 5;
/** A wait that outlasts this many looks is logged, and the costly search for its cause is then repeated only that often. */
const STUCK_LOOKS = 30;
const WARNED_MAX = 1000;

const CAUSE =
  "an output pipe that it uses was locked by a waiting splice or sendfile call, which holds up all tasks of the node";
const ADVICE = "make the program use write for its output, or pipe the output through `dd bs=64k`";
const STUCK_ADVICE =
  "find the holder with `grep -lE 'splice|sendfile' /proc/*/task/*/stack` and end it, " +
  "or stop the allocation that owns the pipe";

/** A run whose processes a container daemon or a plugin has started. */
export interface OutsideRun {
  /** A part of the path of its control group that no other group has. */
  readonly cgroup: string | undefined;
  noticed(message: string): void;
  kill(): void;
}

/**
 * Frees a supervisor that waits for the kernel's lock of a task's pipe. A task holds that lock for as long as it waits in
 * splice(2) for a socket. Neither O_NONBLOCK nor SIGKILL ends the supervisor's wait, so the agent must act on the task.
 */
export class PipeGuard {
  readonly outsideRuns = new Map<string, OutsideRun>();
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
    let age = 0;
    // This check needs no file descriptor, so the watch does not end when the agent runs out of them.
    while (!this.#isClosed && existsSync(`/proc/${pid}`)) {
      this.#looks++;
      const wait = lockWaitOf(pid);
      age = wait && wait.id === previous?.id ? age + 1 : 0;
      if (wait && age === STUCK_LOOKS) this.#reportStuck(wait);
      if (wait && (age < STUCK_LOOKS || age % STUCK_LOOKS === 0))
        await this.#free(pid, wait, age).catch((error: unknown) =>
          this.#logger.log("debug", `the holder of a pipe's lock cannot be found: ${failureOf(error).message}`),
        );
      previous = wait;
      await sleep(LOOK_EVERY_MS, undefined, { ref: false });
    }
  }

  /** The search widens with `age`, the number of looks that the wait has outlasted, so that it rarely disturbs others. */
  async #free(pid: number, wait: LockWait, age: number): Promise<void> {
    const owner = runOfPipe(wait.path);
    const own = owner === undefined ? undefined : recordedProcesses(this.#runs, owner);
    const { splicers, holder } =
      age === 0
        ? { splicers: await findSplicers(membersOf(own ? [own] : [])), holder: owner }
        : await this.#searchMachine(wait, age > 1);
    // Every write holds the lock for a moment, which is nobody's fault.
    if (splicers.length === 0 || lockWaitOf(pid)?.id !== wait.id) return;
    interrupt(splicers);
    const blocks = holder === owner ? Math.min(age + 1, BLOCKS_PER_WAIT_MAX) : BLOCKS_PER_FOREIGN_HOLDER;
    // If the holder is not known, the owner answers for having passed its pipe on.
    if (owner !== undefined) return this.#blame(holder ?? owner, blocks);
    this.#logger.log("warn", "the supervisor could not open or close a locked pipe; interrupted the possible holders", {
      threads: splicers.map((splicer) => splicer.pid).join(","),
    });
  }

  /** Finds the threads that visibly use the pipe. If there are none, or `isThorough`, every task is a suspect too. */
  async #searchMachine(
    wait: LockWait,
    isThorough: boolean,
  ): Promise<{ splicers: Splicer[]; holder: string | undefined }> {
    const all = (await findSplicers()).filter(
      (splicer) => splicer.process !== process.pid && !this.#watched.has(splicer.process),
    );
    const runs = this.#runsOf(all);
    const folder = `${existsSync(this.#runs) ? realpathSync(this.#runs) : this.#runs}/`;
    const isPipe = (path: string): boolean => (wait.path === "" ? path.startsWith(folder) : path === wait.path);
    const isVisible = ({ paths }: Splicer): boolean => paths.some(isPipe);
    const visible = all.filter(isVisible);
    const holder = visible.map((splicer) => runs.get(splicer)).find(Boolean);
    if (visible.length > 0 && !isThorough) return { splicers: visible, holder };
    // Sessions and the tasks of plugins may have no control group, but they descend from the agent.
    const isOurs = (splicer: Splicer): boolean => runs.has(splicer) || descendsFrom(splicer.process, process.pid);
    return { splicers: all.filter((splicer) => isVisible(splicer) || isOurs(splicer)), holder };
  }

  #runsOf(splicers: readonly Splicer[]): Map<Splicer, string> {
    const runs = new Map<Splicer, string>();
    for (const runId of recordedRuns(this.#runs))
      for (const splicer of splicers.filter(membershipOf(recordedProcesses(this.#runs, runId))))
        runs.set(splicer, runId);
    for (const [runId, { cgroup }] of this.outsideRuns)
      for (const splicer of splicers) if (cgroup && splicer.cgroups.includes(cgroup)) runs.set(splicer, runId);
    return runs;
  }

  #reportStuck({ path }: LockWait): void {
    const owner = runOfPipe(path);
    const pipe = owner === undefined ? "an output pipe that it opens or closes" : `the output pipe of run ${owner}`;
    const message = `the supervisor serves no task and cannot be freed, because an unknown process has locked ${pipe}`;
    this.#logger.log("error", message, { hint: STUCK_ADVICE });
  }

  #blame(runId: string, blocks: number): void {
    if (this.#warned.size >= WARNED_MAX) this.#warned.clear();
    if (!this.#warned.has(runId)) this.#report(runId, "the task was interrupted for a moment");
    this.#warned.add(runId);
    this.#blocks = this.#blocks.filter(({ look }) => this.#looks - look < RECENT_LOOKS);
    for (let count = 0; count < blocks; count++) this.#blocks.push({ runId, look: this.#looks });
    if (this.#blocks.length >= BLOCKS_MAX) this.#killWorst();
  }

  #killWorst(): void {
    const blamed = this.#blocks.map(({ runId }) => runId);
    const count = (runId: string): number => blamed.filter((other) => other === runId).length;
    const worst = blamed.reduce((left, right) => (count(right) > count(left) ? right : left));
    this.#blocks = this.#blocks.filter(({ runId }) => runId !== worst);
    const processes = recordedProcesses(this.#runs, worst);
    const outside = this.outsideRuns.get(worst);
    if (processes === undefined && outside === undefined) return;
    this.#report(worst, "the task was killed after repeated interruptions");
    outside?.kill();
    if (processes) killProcesses(processes);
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
