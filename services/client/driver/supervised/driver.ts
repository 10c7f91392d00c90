import { createHash } from "node:crypto";
import { constants } from "node:os";
import { join } from "node:path";
import { err, type Failure, ok, type Result } from "#core/base";
import { canCreateCgroups, cgroupUsage, removeCgroup } from "#client/cgroup";
import {
  type Driver,
  type DriverCapabilities,
  type DriverContext,
  type DriverFingerprint,
  type ExecRequest,
  type ExecSession,
  type ExitTime,
  type LaunchRequest,
  type LogTarget,
  type RunWatcher,
  startFailed,
  type StartResult,
  type TaskUsage,
} from "#client/driver/contract";
import { hasExited, type ProcessSet, signalNumber } from "#client/process";
import {
  type OutputRules,
  processesOfRun,
  type RunListener,
  type RunRequest,
  type RunStatus,
} from "#client/supervisor";
import { binaryCandidates, findBinary, makeExecutable } from "./binary.ts";
import { readExecContext, runBesideTask } from "./commands.ts";
import { prefixOf, type ExecContext } from "./host.ts";
import { groupUsage } from "./usage.ts";
import { wrap } from "./wrapped.ts";

/** The command that the supervisor must start for a task. Only a task without isolation has an `execContext`. */
export type RunPlan = Omit<RunRequest, "runId" | "stdout" | "stderr"> & { readonly execContext?: ExecContext };

interface HostProgram {
  readonly command: string;
  readonly args: readonly string[];
  readonly work_dir?: string;
}

type KnownRun = RunStatus & { readonly execContext?: ExecContext | undefined };

/** The beginning of Nomad's message for a command that could not be started. Clients of the API may look for it. */
const LAUNCH_FAILED = "failed to launch command with executor: rpc error: code = Unknown desc = ";

export function launchFailure({ code, message }: Failure): Result<never> {
  return err(code, LAUNCH_FAILED + message);
}

export abstract class SupervisedDriver implements Driver {
  abstract readonly name: string;
  abstract readonly capabilities: DriverCapabilities;
  readonly defaultKillSignal = "SIGINT";
  protected readonly context: DriverContext;
  readonly #runs = new Map<string, KnownRun>();

  constructor(context: DriverContext) {
    this.context = context;
  }

  abstract fingerprint(): Promise<DriverFingerprint>;
  /** Decides how to start a task. A failure is final, so the start is not retried. */
  protected abstract plan(request: LaunchRequest): Result<RunPlan>;

  async start(request: LaunchRequest, watcher: RunWatcher): Promise<StartResult> {
    const planned = this.plan(request);
    if (!planned.ok) return startFailed(planned.failure.message, false);
    const { runId, logs } = request;
    const { execContext, ...plan } = planned.value;
    const run = { ...plan, runId, stdout: outputRules(logs, "stdout"), stderr: outputRules(logs, "stderr") };
    const started = await this.context.supervisor.start(run, listenerOf(runId, watcher));
    if (!started.ok) return startFailed(LAUNCH_FAILED + started.failure.message, true);
    this.#runs.set(runId, { ...started.value, execContext });
    return { ok: true, pid: started.value.pid };
  }

  async recover(runId: string, watcher: RunWatcher): Promise<Result<{ readonly pid: number }>> {
    const attached = await this.context.supervisor.attach(runId, listenerOf(runId, watcher));
    if (!attached.ok) return attached;
    this.#runs.set(runId, attached.value);
    return ok({ pid: attached.value.pid });
  }

  /** The process is checked too, because its shell cannot record the exit while the disk is stalled. */
  exitTimeMs(runId: string): ExitTime | undefined {
    // Other systems would have to run `ps` for every call.
    const task = process.platform === "linux" ? this.#runs.get(runId)?.task : undefined;
    return this.context.supervisor.exitTimeMs(runId) ?? (task && hasExited(task) ? "unknown" : undefined);
  }

  processesOf(runId: string): ProcessSet | undefined {
    return processesOfRun(this.#runs.get(runId) ?? {});
  }

  /** Sends a signal to a run. If this system does not know the name of the signal, SIGINT is sent, as in Nomad. */
  signal(runId: string, signal: string): Promise<Result<void>> {
    return this.context.supervisor.signal(runId, signalNumber(signal) ?? constants.signals.SIGINT);
  }

  async release(runId: string): Promise<void> {
    this.#runs.delete(runId);
    const released = this.context.supervisor.release(runId);
    // If the files of the run were lost, its processes may still exist, and only their control group leads to them.
    await Promise.all([released, this.context.ownUid === 0 && removeCgroup(this.cgroupOf(runId))]);
  }

  forgetOthers(claimed: ReadonlySet<string>): Promise<void> {
    return this.context.supervisor.discardOthers(claimed);
  }

  leftRuns(): readonly string[] {
    return this.context.supervisor.runIds;
  }

  usage(runId: string): Promise<Result<TaskUsage>> {
    const run = this.#runs.get(runId);
    if (run === undefined) return Promise.resolve(err("not_found", `no run ${runId}`));
    const counted = run.cgroup === undefined ? undefined : cgroupUsage(run.cgroup);
    return Promise.resolve(counted ? ok(counted) : groupUsage(run.pid));
  }

  async exec(runId: string, request: ExecRequest, signal: AbortSignal): Promise<Result<ExecSession>> {
    const run = this.#runs.get(runId);
    if (run === undefined) return err("not_found", "the task is not running");
    const { ownUid } = this.context;
    const execContext = run.execContext ? ok(run.execContext) : readExecContext(run);
    return execContext.ok ? runBesideTask(execContext.value, ownUid, request, signal) : execContext;
  }

  protected runOf(runId: string): RunStatus | undefined {
    return this.#runs.get(runId);
  }

  /**
   * Returns the control group of a run. Its name ends in a digest of the state directory, so that two agents on one
   * machine never share a group.
   */
  protected cgroupOf(runId: string): string {
    const agent = createHash("sha256").update(this.context.stateDirectory).digest("hex").slice(0, 8);
    return join("/", this.context.isolation.cgroupParent, `${runId}-${agent}`);
  }

  /**
   * Plans a plain process. Its control group sets no limits. It serves to measure usage and to find the processes that
   * the task leaves behind.
   */
  protected planOnHost(request: LaunchRequest, program: HostProgram): Result<RunPlan> {
    const { taskDirectory, env, user, cores } = request;
    const { ownUid } = this.context;
    const cwd = program.work_dir || taskDirectory;
    const wanted = { cwd, env, user, network: request.network, resolvFile: request.resolvFile };
    const prefix = prefixOf(wanted, ownUid);
    if (!prefix.ok) return launchFailure(prefix.failure);
    const search = { command: program.command, taskDirectory, path: env["PATH"] ?? "", uid: prefix.value.uid };
    for (const path of binaryCandidates({ ...search, path: "" })) makeExecutable(taskDirectory, path);
    const binary = findBinary(search);
    if (!binary.ok) return launchFailure(binary.failure);
    const changesUser = prefix.value.uid !== ownUid;
    const execContext = changesUser ? { ...wanted, cwd: taskDirectory, workDirectory: program.work_dir } : wanted;
    const wrapped = changesUser ? wrap(execContext) : { env, words: [] };
    const [command = "", ...args] = [...prefix.value.words, ...wrapped.words, binary.value, ...program.args];
    const cgroup = ownUid === 0 && canCreateCgroups() ? this.cgroupOf(request.runId) : undefined;
    const access = { user, namespacePath: request.network?.namespacePath };
    return ok({ command, args, cwd: execContext.cwd, env: wrapped.env, cores, cgroup, access, execContext });
  }
}

export function listenerOf(runId: string, watcher: RunWatcher): RunListener {
  return {
    exited: (exit) => watcher.exited({ oomKilled: false, ...exit }),
    noticed: (message) => watcher.noticed(message),
    outputLost: (bytes, cause) => watcher.noticed(`${bytes} bytes of output were lost: ${cause} (run ${runId})`),
  };
}

export function outputRules(logs: LogTarget, stream: string): OutputRules | null {
  if (logs.disabled) return null;
  const { directory, prefix, maxFiles, maxFileSizeBytes } = logs;
  return { directory, prefix: `${prefix}.${stream}`, maxFiles, maxFileSizeBytes };
}
