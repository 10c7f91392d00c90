import { execFile } from "node:child_process";
import { accessSync, constants, lstatSync, mkdirSync, rmSync } from "node:fs";
import { rm } from "node:fs/promises";
import { dirname } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { err, failureOf, ok, type Result } from "#core/base";
import { formatCoreList } from "#core/values";
import { hasOomKills, removeCgroup, trackingCgroup } from "#client/cgroup";
import {
  bootId,
  canIdentify,
  hasGroup,
  identify,
  isSame,
  type ProcessIdentity,
  type ProcessSet,
  processStat,
  sendSignal,
  sendToGroup,
  sendToRecentGroup,
  systemError,
} from "#client/process";
import { appendChecked, readChecked, writeChecked } from "#client/state";
import { findContainedTask, initPidOf, prepareContainer, runcComplaint } from "./container.ts";
import { type Mover, Pipe } from "./pipe.ts";
import { readNumber, type RunPlaces, runPlaces } from "./places.ts";
import type { OutputRules, RunAccess, RunExit, RunRequest, RunStatus } from "./protocol.ts";
import { shellLine, type ShellTools } from "./shell-line.ts";
import { findShell, forkShell } from "./shells.ts";

const RECORD_VERSIONS = { current: 1, oldest: 1 };
const PID_WAIT_MS = 10_000;
const CONTAINER_WAIT_MS = 60_000;
const CONTAINER_EVERY_MS = 10;
const SIGKILL = 9;
const LOST_EVERY_MS = 60_000;

/** The data about a run that the next supervisor needs. It never contains the environment, which may hold secrets. */
interface RunRecord {
  readonly runId: string;
  readonly boot: string;
  readonly shell: ProcessIdentity | null;
  /** The child of the shell. It is missing if the supervisor died during the start, or is from an earlier release. */
  readonly task?: ProcessIdentity | undefined;
  readonly stdout: OutputRules | null;
  readonly stderr: OutputRules | null;
  /**
   * The signals that were sent through the supervisor. A status above 128 means a signal only if that signal was sent.
   */
  readonly sentSignals: readonly number[];
  readonly cgroup?: string | undefined;
  readonly bundle?: string | undefined;
  readonly access?: RunAccess | undefined;
  /**
   * Whether the OOM killer has ended the task. This is recorded before the control group is removed, because the next
   * supervisor could not detect it afterwards.
   */
  readonly oomKilled?: boolean;
}

export interface RunTools extends ShellTools {
  readonly mkfifo: string;
  /** Undefined if output must be copied. */
  readonly mover: Mover | undefined;
}

export interface RunWatcher {
  exited(run: Run): void;
  outputLost(runId: string, bytes: number, cause: string): void;
}

/** A task's process, the shell around it, and its pipes. */
export class Run {
  readonly #places: RunPlaces;
  readonly #watcher: RunWatcher;
  readonly #mover: Mover | undefined;
  #record: RunRecord;
  readonly #pipes: Pipe[] = [];
  /** The child of the shell. For a container, this is the process that waits for it. */
  #task: ProcessIdentity | undefined;
  #containedTask: ProcessIdentity | undefined;
  #isEnding = false;
  #pid = 0;
  #exit: RunExit | undefined;
  #shellStatus: number | undefined;
  /**
   * Whether the exit status of the shell has yet to arrive. If the shell cannot write the task's status to a file, its
   * own exit status is the only source.
   */
  #awaitsShell = false;
  /** Whether the process group of the shell existed at the latest check. */
  #hadGroup = false;
  #lostBytes = 0;
  #quietUntilMs = 0;

  private constructor(places: RunPlaces, record: RunRecord, watcher: RunWatcher, mover: Mover | undefined) {
    this.#places = places;
    this.#record = record;
    this.#watcher = watcher;
    this.#mover = mover;
  }

  get status(): RunStatus {
    const { runId, cgroup, bundle, shell, access } = this.#record;
    const pid = this.#containedTask?.pid ?? this.#pid;
    return { runId, pid, exit: this.#exit, cgroup, bundle, shell, task: this.#task, access };
  }

  static async start(runs: string, request: RunRequest, tools: RunTools, watcher: RunWatcher): Promise<Result<Run>> {
    const { runId, stdout, stderr, cgroup, access } = request;
    const bundle = request.container?.bundle;
    const record: RunRecord = {
      runId,
      boot: bootId(),
      shell: null,
      stdout,
      stderr,
      sentSignals: [],
      cgroup,
      bundle,
      access,
    };
    const run = new Run(runPlaces(runs, runId), record, watcher, tools.mover);
    try {
      await run.#makePipes(tools);
      run.#openPipes();
      for (const pipe of run.#pipes) pipe.openLog();
      const started = await run.#launch(request, tools);
      if (!started.ok) await run.abandon();
      return started.ok ? ok(run) : started;
    } catch (cause) {
      await run.abandon();
      return err("io", (cause as Error).message, { cause: cause as Error });
    }
  }

  /**
   * Takes over a run from an earlier supervisor. Its pipes must be read at once, because a task without a reader stops
   * as soon as 64 KiB are in its pipe.
   */
  static recover(runs: string, runId: string, watcher: RunWatcher, mover: Mover | undefined): Result<Run> {
    const places = runPlaces(runs, runId);
    const read = readRecord(places, runId);
    if (!read.ok) return read;
    const run = new Run(places, read.value, watcher, mover);
    // After a reboot, the shell's file proves nothing, because a power failure may have emptied it.
    if (run.#record.boot !== bootId()) return ok(run);
    // The last supervisor may have died before it could record a shell that has not written its own file yet.
    const shell = read.value.shell ?? findShell(places.base) ?? null;
    run.#record = { ...run.#record, shell };
    if (readNumber(places.shell) === undefined && !(shell && isSame(shell))) {
      // The last supervisor died before it started the shell. The agent will request the run again.
      try {
        run.forget();
      } catch (error) {
        // A read-only disk must not keep the supervisor from taking over the other runs.
        return err("io", failureOf(error).message);
      }
      return err("cancelled", `run ${runId} was never started`);
    }
    run.#takeOver();
    return ok(run);
  }

  /** Checks whether the task has ended. Called when the folder of the runs changes, and from time to time. */
  check(): void {
    if (this.#isEnding) return;
    this.#findTask();
    const status = readNumber(this.#places.exit) ?? this.#shellStatus;
    if (status !== undefined) void this.#end(this.#exitOf(status));
    else if (this.#isUnwatched()) void this.#end(unknownExit(this.#record.boot));
    else if (this.#record.shell && !this.#awaitsShell) this.#hadGroup = hasGroup(this.#record.shell, this.#task);
  }

  signal(signal: number): Result<void> {
    this.#findTask();
    // Killing the process that waits for a container ends the whole container, whatever state it is in.
    const target = this.#record.bundle === undefined || signal === SIGKILL ? this.#task : this.#containedTask;
    if (this.#isEnding || target === undefined) return err("not_found", `run ${this.#record.runId} has ended`);
    if (!this.#record.sentSignals.includes(signal)) {
      this.#record = { ...this.#record, sentSignals: [...this.#record.sentSignals, signal] };
      this.#save();
    }
    return sendSignal(target, signal);
  }

  /** Kills all processes of the run, and removes its files. */
  async abandon(): Promise<void> {
    await this.#clearAway();
    this.forget();
  }

  /** Removes all files of the run. */
  forget(): void {
    const { stdout, stderr, record, copy, shell, pid, exit } = this.#places;
    for (const path of [stdout, stderr, shell, pid, exit, copy, record]) rmSync(path, { force: true });
  }

  /**
   * Creates the pipes. Pipes that an earlier supervisor created before it died can be used, because nobody has written
   * to them.
   */
  async #makePipes(tools: RunTools): Promise<void> {
    const { stdout, stderr } = this.#record;
    const wanted = [...(stdout ? [this.#places.stdout] : []), ...(stderr ? [this.#places.stderr] : [])];
    for (const path of wanted) {
      // The system call is preferred, because running the program mkfifo costs as much as starting the task.
      if (tools.mover?.kernel.makePipe(path) === 0 || isPipe(path)) continue;
      const make = promisify(execFile)(tools.mkfifo, ["-m", "600", path]);
      await make.catch((error: unknown) => {
        if (!isPipe(path)) throw error;
      });
    }
  }

  #openPipes(isWanted: (path: string) => boolean = () => true): void {
    const lost = (bytes: number, cause: string): void => this.#lost(bytes, cause);
    const outputs = [
      [this.#places.stdout, this.#record.stdout],
      [this.#places.stderr, this.#record.stderr],
    ] as const;
    for (const [path, rules] of outputs)
      if (rules && isWanted(path)) this.#pipes.push(new Pipe(path, rules, this.#mover, lost));
  }

  /** Reports lost output. A full disk refuses every chunk, so losses are added up and reported at intervals. */
  #lost(bytes: number, cause: string): void {
    this.#lostBytes += bytes;
    if (performance.now() < this.#quietUntilMs) return;
    this.#watcher.outputLost(this.#record.runId, this.#lostBytes, cause);
    this.#lostBytes = 0;
    this.#quietUntilMs = performance.now() + LOST_EVERY_MS;
  }

  async #launch(request: RunRequest, tools: RunTools): Promise<Result<void>> {
    const saved = this.#save();
    if (!saved.ok) return saved;
    const spawned = this.#spawn(request, tools);
    if (!spawned.ok) return spawned;
    const pid = await spawned.value.catch((cause: Error) => cause);
    if (typeof pid !== "number") return err("io", explainSpawn(request.cwd, pid), { cause: pid });
    this.#awaitsShell = true;
    this.#hadGroup = true;
    this.#record = { ...this.#record, shell: identify(pid) ?? null };
    for (const path of [this.#places.record, this.#places.copy])
      appendChecked(path, RECORD_VERSIONS.current, this.#record);
    const reported = await this.#awaitPid();
    this.#record = { ...this.#record, task: this.#task };
    if (this.#task) appendChecked(this.#places.record, RECORD_VERSIONS.current, this.#record);
    return reported.ok && request.container ? this.#awaitContainer(request.container.bundle) : reported;
  }

  /** Starts the shell, pinned to the requested cores. If the system cannot pin it, it may use all cores. */
  #spawn(request: RunRequest, tools: RunTools): Result<Promise<number>> {
    const { cwd, env, cores = [] } = request;
    const args = this.#shellArguments(request, tools);
    const startShell = tools.mover?.kernel.startShell ?? forkShell;
    const start = () => startShell({ args, cwd, env, ended: (status) => this.#shellEnded(status) });
    const kernel = cores.length === 0 ? undefined : tools.mover?.kernel;
    if (!kernel) return ok(start());
    let child: Promise<number> | undefined;
    const result = kernel.onCores(cores, () => void (child = start()));
    if (child) return ok(child);
    const { message } = systemError("sched_setaffinity", result);
    return err("io", `the task cannot run on the cores ${formatCoreList(cores)} only: ${message}`);
  }

  #shellArguments(request: RunRequest, tools: RunTools): string[] {
    const stdout = request.stdout === null ? "/dev/null" : this.#places.stdout;
    const stderr = request.stderr === null ? "/dev/null" : this.#places.stderr;
    const { command, args, container } = request;
    const words = container ? prepareContainer(command, container.bundle, container.spec) : [command, ...args];
    return ["-c", shellLine(tools), this.#places.base, stdout, stderr, cgroupMembersFile(request), ...words];
  }

  async #awaitPid(): Promise<Result<void>> {
    for (let waitedMs = 0; waitedMs < PID_WAIT_MS; waitedMs += 2) {
      this.#findTask();
      if (this.#pid !== 0) return ok(undefined);
      if (this.#shellStatus !== undefined) {
        const folder = dirname(this.#places.pid);
        return err("io", `the shell of the task cannot write to ${folder}; check whether that disk is full`);
      }
      await sleep(2);
    }
    return err("timeout", "the shell of the task did not report its pid");
  }

  /** Waits until the task runs in its container, or has already ended. */
  async #awaitContainer(bundle: string): Promise<Result<void>> {
    for (let waitedMs = 0; waitedMs < CONTAINER_WAIT_MS; waitedMs += CONTAINER_EVERY_MS) {
      this.#findTask();
      if (this.#containedTask) return ok(undefined);
      if (this.#task === undefined || !isSame(this.#task))
        return initPidOf(bundle) === undefined ? err("io", runcComplaint(bundle)) : ok(undefined);
      await sleep(CONTAINER_EVERY_MS);
    }
    return err("timeout", "runc did not start the task within a minute");
  }

  #shellEnded(status: number | null): void {
    this.#awaitsShell = false;
    if (status !== null) this.#shellStatus = status;
    this.check();
  }

  #takeOver(): void {
    // The last supervisor may have died while it removed the files of this run, so one of the pipes may be missing.
    this.#openPipes(isPipe);
    const shellPid = readNumber(this.#places.shell);
    if (this.#record.shell === null && shellPid !== undefined)
      this.#record = { ...this.#record, shell: identify(shellPid) ?? null };
    this.#findTask();
    // The task may have been killed together with its shell, and its pid may have passed to another process since.
    if (this.#record.task) this.#task = this.#record.task;
    else if (isStranger(this.#pid, shellPid)) this.#task = undefined;
  }

  /** Finds the process of the task. Its pid is written a moment after the shell was started. */
  #findTask(): void {
    this.#findContainedTask();
    if (this.#pid !== 0) return;
    this.#pid = readNumber(this.#places.pid) ?? 0;
    if (this.#pid !== 0) this.#task = identify(this.#pid);
  }

  #findContainedTask(): void {
    const { bundle, cgroup } = this.#record;
    if (this.#containedTask || bundle === undefined || cgroup === undefined) return;
    const pid = findContainedTask(bundle, cgroup);
    if (pid !== undefined) this.#containedTask = identify(pid);
  }

  /**
   * Whether nobody will report the end of the task, because neither its shell nor the task itself exists any more. If
   * only the shell is gone, the task continues to run, but nobody will see how it ends.
   */
  #isUnwatched(): boolean {
    if (this.#awaitsShell) return false;
    if (this.#record.boot !== bootId()) return true;
    const isHeld = this.#record.shell !== null && isSame(this.#record.shell);
    if (isHeld || (this.#task !== undefined && isSame(this.#task))) return false;
    return canIdentify();
  }

  #exitOf(status: number): RunExit {
    const signal = status - 128;
    if (this.#record.sentSignals.includes(signal)) return { code: status, signal };
    if (signal === SIGKILL && this.#noteOomKill()) return { code: status, signal, oomKilled: true };
    return { code: status, signal: 0 };
  }

  #noteOomKill(): boolean {
    if (this.#record.cgroup !== undefined && hasOomKills(this.#record.cgroup)) {
      this.#record = { ...this.#record, oomKilled: true };
      this.#save();
    }
    return this.#record.oomKilled === true;
  }

  /** Reports the exit only when the processes of the task are gone, so that the next run finds its ports free. */
  async #end(exit: RunExit): Promise<void> {
    await this.#clearAway();
    this.#exit = exit;
    this.#watcher.exited(this);
  }

  /** Reads the remaining output of the task, and kills what is left of its process group and its control group. */
  async #clearAway(): Promise<void> {
    const { shell, cgroup, bundle } = this.#record;
    this.#isEnding = true;
    // A slow log is drained with pauses, which must not delay the kill.
    const drained = Promise.all(this.#pipes.splice(0).map((pipe) => pipe.drainAndClose()));
    if (shell) (this.#hadGroup ? sendToRecentGroup : sendToGroup)(shell, SIGKILL);
    if (cgroup !== undefined && !(await removeCgroup(cgroup)))
      process.stderr.write(`some processes of the control group ${cgroup} cannot be killed\n`);
    await drained;
    if (bundle === undefined) return;
    await rm(bundle, { recursive: true, force: true, maxRetries: 3 }).catch((error: unknown) =>
      process.stderr.write(`${bundle} cannot be removed: ${failureOf(error).message}\n`),
    );
  }

  #save(): Result<void> {
    return writeChecked(this.#places.record, RECORD_VERSIONS.current, this.#record);
  }
}

/** Whether a process is known to be neither a child of the shell nor a member of its process group. */
function isStranger(pid: number, shellPid: number | undefined): boolean {
  const stat = processStat(pid);
  return stat !== undefined && stat.parent !== shellPid && stat.group !== shellPid;
}

/** Explains a failed spawn. The system reports a problem with the working directory as one with the shell. */
function explainSpawn(cwd: string, failure: Error): string {
  try {
    accessSync(`${cwd}/.`, constants.X_OK);
    return `cannot start a shell in ${cwd}: ${failure.message}`;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT") return `the folder ${cwd} does not exist`;
    return `the agent cannot enter ${cwd} (${code}); set the task's work_dir to a folder that the agent's user may enter`;
  }
}

/** Returns the processes of a run according to its files, which needs no answer from the supervisor. */
export function recordedProcesses(runs: string, runId: string): ProcessSet | undefined {
  const read = readRecord(runPlaces(runs, runId), runId);
  return read.ok && read.value.boot === bootId() ? processesOfRun(read.value) : undefined;
}

export function processesOfRun(run: Pick<RunStatus, "cgroup" | "shell" | "task">): ProcessSet | undefined {
  if (run.cgroup !== undefined) return { kind: "cgroup", cgroup: run.cgroup };
  return run.shell ? { kind: "group", first: run.shell, member: run.task } : undefined;
}

/** Reads the record of a run, or its copy if the record is damaged or missing. */
function readRecord(places: RunPlaces, runId: string): Result<RunRecord> {
  const read = readChecked(places.record, RECORD_VERSIONS);
  if (read.ok && read.value) return ok(read.value.body as RunRecord);
  if (!read.ok && read.failure.code !== "corrupt") return read;
  const copy = readChecked(places.copy, RECORD_VERSIONS);
  return ok(copy.ok && copy.value ? (copy.value.body as RunRecord) : lostRecord(runId));
}

/** Replaces a record whose copy is lost too. That points to a power failure, so the run belongs to an earlier boot. */
function lostRecord(runId: string): RunRecord {
  return { runId, boot: "earlier", shell: null, stdout: null, stderr: null, sentSignals: [] };
}

function unknownExit(boot: string): RunExit {
  const isReboot = boot !== bootId();
  const cause = isReboot
    ? "the machine was restarted"
    : "the shell that watched the task was killed or could not write to the disk";
  return { code: -1, signal: 0, isReboot, unknownCause: `${cause}, and the exit status of the task is lost` };
}

function isPipe(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false })?.isFIFO() === true;
}

/**
 * Creates the control group of a plain process, and returns the file that the process writes to in order to join it.
 * For a container, runc does both.
 */
function cgroupMembersFile({ cgroup, container }: RunRequest): string {
  if (cgroup === undefined || container) return "/dev/null";
  const { folder, membersFile } = trackingCgroup(cgroup);
  mkdirSync(folder, { recursive: true });
  return membersFile;
}
