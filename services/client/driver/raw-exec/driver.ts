import { constants } from "node:os";
import { err, ok, type Result } from "#core/base";
import type { Exit } from "#core/runner";
import { rawExecPlugin, rawExecTask, type SettingValues } from "#core/drivers";
import {
  type Driver,
  type DriverFingerprint,
  driverPlugin,
  type ExecRequest,
  type ExecSession,
  healthy,
  type LaunchRequest,
  type LogTarget,
  readTaskConfig,
  type RunWatcher,
  startFailed,
  type StartResult,
  type TaskUsage,
  undetected,
} from "#client/driver/contract";
import { findUser, signalNumber } from "#client/process";
import type { OutputRules, RunExit, RunListener, SupervisorLink } from "#client/supervisor";
import { findBinary } from "./binary.ts";
import { readSurroundings, runBesideTask, type Surroundings, type UserPrefix } from "./commands.ts";
import { withoutDenied } from "./env.ts";
import { groupUsage } from "./usage.ts";
import { becomeUser } from "./user.ts";

interface RawExecOptions {
  readonly supervisor: SupervisorLink;
  readonly enabled: boolean;
  readonly deniedEnvvars?: readonly string[] | undefined;
  readonly ownUid: number;
}

/** The beginning of Nomad's message for a command that could not be started. Clients of the API may look for it. */
const LAUNCH_FAILED = "failed to launch command with executor: rpc error: code = Unknown desc = ";

export const rawExec = driverPlugin(
  "raw_exec",
  rawExecPlugin,
  ({ enabled, denied_envvars: deniedEnvvars }, { supervisor, ownUid }) =>
    new RawExecDriver({ supervisor, enabled, deniedEnvvars, ownUid }),
);

/** Runs commands as processes of this machine, without isolation. */
class RawExecDriver implements Driver {
  readonly name = "raw_exec";
  readonly capabilities = { filesystem: "none", canMount: false } as const;
  readonly defaultKillSignal = "SIGINT";
  readonly #options: RawExecOptions;
  readonly #pids = new Map<string, number>();
  readonly #surroundings = new Map<string, Surroundings>();

  constructor(options: RawExecOptions) {
    this.#options = options;
  }

  fingerprint(): Promise<DriverFingerprint> {
    return Promise.resolve(this.#options.enabled ? healthy(this.name) : undetected("disabled"));
  }

  async start(request: LaunchRequest, watcher: RunWatcher): Promise<StartResult> {
    const command = this.#commandOf(request);
    if (!command.ok) return startFailed(command.failure.message, false);
    const { words, cwd, denied } = command.value;
    const env = withoutDenied(request.env, denied);
    const started = await this.#options.supervisor.start(
      {
        runId: request.runId,
        command: words[0] as string,
        args: words.slice(1),
        cwd,
        env,
        stdout: outputRules(request.logs, "stdout"),
        stderr: outputRules(request.logs, "stderr"),
        cores: request.cores,
      },
      this.#listener(request.runId, watcher),
    );
    if (!started.ok) return startFailed(LAUNCH_FAILED + started.failure.message, true);
    this.#pids.set(request.runId, started.value.pid);
    this.#surroundings.set(request.runId, { cwd, env, user: request.user });
    return { ok: true, pid: started.value.pid };
  }

  async recover(runId: string, watcher: RunWatcher): Promise<Result<{ readonly pid: number }>> {
    const attached = await this.#options.supervisor.attach(runId, this.#listener(runId, watcher));
    if (!attached.ok) return attached;
    this.#pids.set(runId, attached.value.pid);
    return ok({ pid: attached.value.pid });
  }

  /** Sends a signal to a run. If this system does not know the name of the signal, SIGINT is sent, as in Nomad. */
  signal(runId: string, signal: string): Promise<Result<void>> {
    const number = signalNumber(signal) ?? constants.signals.SIGINT;
    return this.#options.supervisor.signal(runId, number);
  }

  async release(runId: string): Promise<void> {
    this.#pids.delete(runId);
    this.#surroundings.delete(runId);
    await this.#options.supervisor.release(runId);
  }

  async forgetOthers(claimed: ReadonlySet<string>): Promise<void> {
    const { supervisor } = this.#options;
    if (!supervisor.hasRuns) return;
    const listed = await supervisor.list();
    for (const { runId, exit } of listed.ok ? listed.value : []) {
      if (claimed.has(runId)) continue;
      if (exit) await supervisor.release(runId);
      else await this.#endUnclaimed(runId);
    }
  }

  usage(runId: string): Promise<Result<TaskUsage>> {
    const pid = this.#pids.get(runId);
    return Promise.resolve(pid === undefined ? err("not_found", `no run ${runId}`) : groupUsage(pid));
  }

  async exec(runId: string, request: ExecRequest, signal: AbortSignal): Promise<Result<ExecSession>> {
    const pid = this.#pids.get(runId);
    if (pid === undefined) return err("not_found", "the task is not running");
    const known = this.#surroundings.get(runId);
    const surroundings = known ? ok(known) : readSurroundings(pid, this.#options.ownUid);
    if (!surroundings.ok) return surroundings;
    const prefix = this.#userPrefix(surroundings.value.user);
    return prefix.ok ? runBesideTask(surroundings.value, prefix.value, request, signal) : prefix;
  }

  async #endUnclaimed(runId: string): Promise<void> {
    const { supervisor } = this.#options;
    const attached = await supervisor.attach(runId, { exited: () => void supervisor.release(runId) });
    if (attached.ok) await supervisor.signal(runId, constants.signals.SIGKILL);
  }

  #commandOf(request: LaunchRequest): Result<{ words: string[]; cwd: string; denied: readonly string[] }> {
    const parsed = readTaskConfig(this.name, rawExecTask, request.config);
    if (!parsed.ok) return parsed;
    const config = parsed.value;
    const prefix = this.#userPrefix(request.user);
    if (!prefix.ok) return err(prefix.failure.code, LAUNCH_FAILED + prefix.failure.message);
    const binary = findBinary({
      command: config.command,
      taskDirectory: request.taskDirectory,
      path: request.env["PATH"] ?? "",
      uid: prefix.value.uid,
    });
    if (!binary.ok) return err(binary.failure.code, LAUNCH_FAILED + binary.failure.message);
    return ok({
      words: [...oomWords(config), ...prefix.value.words, binary.value, ...config.args],
      cwd: config.work_dir === "" ? request.taskDirectory : config.work_dir,
      denied: [...(this.#options.deniedEnvvars ?? []), ...config.denied_envvars],
    });
  }

  #userPrefix(user: string): Result<UserPrefix> {
    const { ownUid } = this.#options;
    if (user === "") return ok({ words: [], uid: ownUid });
    const found = findUser(user);
    if (!found.ok) return found;
    const words = becomeUser(found.value, ownUid);
    return words.ok ? ok({ words: words.value, uid: found.value.uid }) : words;
  }

  #listener(runId: string, watcher: RunWatcher): RunListener {
    return {
      exited: (exit: RunExit) => watcher.exited(exitOf(exit)),
      outputLost: (bytes, cause) => watcher.noticed(`${bytes} bytes of output were lost: ${cause} (run ${runId})`),
    };
  }
}

function exitOf(exit: RunExit): Exit {
  return { ...exit, oomKilled: false };
}

function outputRules(logs: LogTarget, stream: string): OutputRules | null {
  if (logs.disabled) return null;
  const { directory, prefix, maxFiles, maxFileSizeBytes } = logs;
  return { directory, prefix: `${prefix}.${stream}`, maxFiles, maxFileSizeBytes };
}

/**
 * Returns the words before a command that set its OOM score. The process sets the score itself before it becomes the
 * task, because lowering a score needs a privilege that only root has.
 */
function oomWords(config: SettingValues<typeof rawExecTask>): string[] {
  if (config.oom_score_adj === undefined) return [];
  return ["/bin/sh", "-c", 'echo "$0" >/proc/self/oom_score_adj; exec "$@"', String(config.oom_score_adj)];
}
