import { err, failureOf, ok, type Result } from "#core/base";
import { type ConfigDecoder, configDecoder, messagePack } from "#core/plugins";
import { createCgroup } from "#client/cgroup";
import {
  type Driver,
  type DriverCapabilities,
  type DriverContext,
  type DriverFingerprint,
  type ExecRequest,
  type ExecSession,
  type ExitTime,
  type LaunchRequest,
  type RunWatcher,
  startFailed,
  type StartResult,
  type TaskAddress,
  type TaskUsage,
} from "#client/driver/contract";
import { bootId } from "#client/process";
import { sleep } from "#client/waiting";
import { Driver as Service } from "#plugin-protocol/driver";
import type { Channel } from "./channel.ts";
import { describeDriver, type DriverDescription, fingerprintOf } from "./description.ts";
import { execInTask } from "./exec.ts";
import { PluginNetworks } from "./networks.ts";
import { firstReport, type Plugin, type PluginRole } from "./plugin.ts";
import { Records } from "./records.ts";
import { PluginRun, type RunRecord, runRecords } from "./run.ts";
import { cgroupOf, openPipes, watchPipes } from "./surroundings.ts";
import { taskIdOf, taskOf } from "./task.ts";
import { UsageMeter } from "./usage.ts";
import { refuseUser } from "./users.ts";

/** The time for which a start waits for a plugin that is being restarted. */
const START_CONNECT_MS = 30_000;
/** The time for which a signal or a command waits for such a plugin. */
const CALL_CONNECT_MS = 10_000;
/** When the agent stops, this is the time for starts that are under way, and then for each step of the cleanup. */
const LEAVE_MS = 1_000;
/** The time for which the release of an ended task waits for the plugin to remove it. */
const RELEASE_MS = 60_000;
const DESCRIPTION = "description";
/** The node never learns the process of a task, which may not even be on this machine. */
const STARTED = { ok: true, pid: 0 } as const;
const CANCELLED = startFailed("the task was stopped while the plugin was starting it", true);

interface KnownRun {
  readonly run: PluginRun;
  readonly meter: UsageMeter;
}

/** A task driver that is a separate program. */
export class PluginDriver implements Driver, PluginRole {
  readonly name: string;
  /** The plugin chooses the signal if it is empty. */
  readonly defaultKillSignal = "";
  readonly #plugin: Plugin;
  readonly #context: DriverContext;
  readonly #records: Records<RunRecord>;
  readonly #descriptions: Records<DriverDescription>;
  readonly #networks: PluginNetworks;
  readonly #runs = new Map<string, KnownRun>();
  readonly #byTaskId = new Map<string, PluginRun>();
  readonly #starts = new Map<string, Promise<unknown>>();
  #description: DriverDescription | undefined;
  #decoder: Result<ConfigDecoder> | undefined;
  /** A driver counts as detected until it says otherwise, because tasks of an undetected driver fail for good. */
  #reported: DriverFingerprint = {
    detected: true,
    healthy: false,
    description: "the plugin has not reported its health yet",
    attributes: {},
  };

  constructor(name: string, plugin: Plugin, context: DriverContext) {
    this.name = name;
    this.#plugin = plugin;
    this.#context = context;
    this.#records = runRecords(context.stateDirectory, name);
    this.#descriptions = new Records(context.stateDirectory, "drivers", name);
    this.#description = this.#descriptions.read(DESCRIPTION);
    this.#networks = new PluginNetworks(name, plugin);
    for (const [runId, record] of this.#records.all()) this.#add(runId, record);
  }

  get capabilities(): DriverCapabilities {
    return this.#description?.capabilities ?? { filesystem: "none", canMount: false };
  }

  get groupNetwork(): PluginNetworks | undefined {
    return this.#description?.createsNetwork ? this.#networks : undefined;
  }

  async prepare(channel: Channel): Promise<Result<void>> {
    const described = await describeDriver(this.name, channel, this.#context.closed);
    if (!described.ok) return described;
    this.#description = described.value;
    this.#decoder = undefined;
    this.#descriptions.write(DESCRIPTION, described.value);
    void channel.follow(Service.method.taskEvents, {}, (event) => {
      if (event.ok) this.#byTaskId.get(event.value.taskId)?.notice(event.value.message);
    });
    await firstReport(this.#plugin, (reported) =>
      channel.follow(Service.method.fingerprint, {}, (message) => {
        this.#reported = message.ok
          ? fingerprintOf(this.name, message.value)
          : { ...this.#reported, healthy: false, description: message.failure.message };
        reported();
      }),
    );
    return ok(undefined);
  }

  async leave(channel: Channel): Promise<void> {
    const waiter = new AbortController();
    void Promise.all(this.#starts.values()).then(() => waiter.abort());
    await sleep(this.#context.timers, LEAVE_MS, waiter.signal);
    await Promise.all([...this.#starts.keys()].map((runId) => this.#abandon(runId, channel)));
    await channel.call(Service.method.shutdown, {}, { timeoutMs: LEAVE_MS, signal: channel.closed });
  }

  fingerprint(): Promise<DriverFingerprint> {
    const { channel, trouble } = this.#plugin;
    const away = channel === undefined && { healthy: false, description: trouble };
    return Promise.resolve({ ...this.#reported, ...away, taskSchema: this.#description?.taskSchema ?? "" });
  }

  async start(request: LaunchRequest, watcher: RunWatcher, signal?: AbortSignal): Promise<StartResult> {
    const { runId } = request;
    if ((await this.recover(runId, watcher)).ok) return STARTED;
    const channel = await this.#plugin.connected(START_CONNECT_MS, signal);
    if (channel === undefined) return startFailed(this.#plugin.trouble, true);
    const config = this.#check(request);
    if (!config.ok) return startFailed(config.failure.message, false);
    const run = this.#add(runId, { taskId: taskIdOf(request), boot: bootId(), cgroup: cgroupOf(runId, this.#context) });
    run.watcher = watcher;
    const starting = this.#launch(run, channel, request, config.value)
      .catch((thrown: unknown) => err("invalid", failureOf(thrown).message))
      .then((started: Result<void>) => this.#conclude(runId, started, signal));
    this.#starts.set(runId, starting);
    // The call is not cancelled, because the plugin might start the task anyway, and nobody would have its handle.
    return new Promise((resolve) => {
      const cancel = (): void => {
        if (!this.#context.closed.aborted) void this.#abandon(runId, channel);
        resolve(CANCELLED);
      };
      signal?.addEventListener("abort", cancel, { once: true });
      void starting.then(resolve);
    });
  }

  /** Kills what a start that is under way has created so far. Without a handle, no later process could do that. */
  async #abandon(runId: string, channel: Channel): Promise<void> {
    const record = this.#runs.get(runId)?.run.record;
    if (record === undefined || record.handle !== undefined) return;
    const limits = { timeoutMs: LEAVE_MS };
    await channel.call(Service.method.destroyTask, { taskId: record.taskId, force: true }, limits);
  }

  /** Follows a task that has started and is still wanted. If the agent is stopping, the next agent decides about it. */
  async #conclude(runId: string, started: Result<void>, signal: AbortSignal | undefined): Promise<StartResult> {
    this.#starts.delete(runId);
    if (started.ok && (!signal?.aborted || this.#context.closed.aborted)) {
      void this.#runs.get(runId)?.run.follow();
      return STARTED;
    }
    await this.#discard(runId);
    return started.ok ? CANCELLED : startFailed(started.failure.message, started.failure.code !== "invalid");
  }

  async recover(runId: string, watcher: RunWatcher): Promise<Result<{ readonly pid: number }>> {
    const run = this.#runs.get(runId)?.run;
    if (run?.record.handle === undefined) {
      await this.#discard(runId);
      return err("not_found", `the plugin has not confirmed the start of run ${runId}`);
    }
    watchPipes(runId, watcher, this.#context);
    // While the plugin is away, the task is assumed to run. Waiting for it would keep the whole node from being ready.
    await run.reach(0);
    run.watcher = watcher;
    void run.follow();
    return ok({ pid: STARTED.pid });
  }

  stop(runId: string, signal: string, timeoutMs: number): Promise<Result<void>> {
    const run = this.#runs.get(runId)?.run;
    run?.stop(signal, timeoutMs);
    return Promise.resolve(run ? ok(undefined) : noRun(runId));
  }

  /** An exit is known well before it is reported, because the task is removed first. */
  exitTimeMs(runId: string): ExitTime | undefined {
    return this.#runs.get(runId)?.run.record.exit ? "unknown" : undefined;
  }

  confirm(runId: string): Promise<Result<void>> {
    return this.#runs.get(runId)?.run.confirm() ?? Promise.resolve(noRun(runId));
  }

  async signal(runId: string, signal: string): Promise<Result<void>> {
    if (signal === "SIGKILL") return this.stop(runId, signal, 0);
    if (!this.#description?.canSignal) return err("bad_request", `the driver ${this.name} cannot send signals`);
    return this.#withTask(runId, async (channel, taskId) => {
      const sent = await channel.call(Service.method.signalTask, { taskId, signal });
      return sent.ok ? ok(undefined) : sent;
    });
  }

  async exec(runId: string, request: ExecRequest, signal: AbortSignal): Promise<Result<ExecSession>> {
    if (!this.#description?.canExec)
      return err("bad_request", `the driver ${this.name} cannot run commands inside a task`);
    return this.#withTask(runId, (channel, taskId) => execInTask(channel, taskId, request, signal));
  }

  usage(runId: string): Promise<Result<TaskUsage>> {
    return Promise.resolve(this.#runs.get(runId)?.meter.usage() ?? noRun(runId));
  }

  address(runId: string): TaskAddress | undefined {
    return this.#runs.get(runId)?.run.record.address;
  }

  release(runId: string): Promise<void> {
    return this.#discard(runId);
  }

  async forgetOthers(claimed: ReadonlySet<string>): Promise<void> {
    const others = this.leftRuns().filter((runId) => !claimed.has(runId));
    await Promise.all(others.map((runId) => this.#discard(runId)));
  }

  leftRuns(): readonly string[] {
    return [...this.#runs.keys()];
  }

  /** Returns the `config` block in the form that the plugin reads, unless the plugin cannot run the task. */
  #check({ config, network, user }: LaunchRequest): Result<Uint8Array> {
    const refusal = refuseUser(this.name, user, this.#context.isolation.clientOptions);
    if (refusal !== undefined) return err("denied", refusal);
    const { taskSchema, canJoinNetwork } = this.#description as DriverDescription;
    if (network && !canJoinNetwork)
      return err("invalid", `the driver ${this.name} cannot join the network of a group; set network.mode to "host"`);
    this.#decoder ??= configDecoder(this.name, taskSchema);
    const decoded = this.#decoder.ok ? this.#decoder.value(config) : this.#decoder;
    return decoded.ok
      ? ok(messagePack(decoded.value))
      : err("invalid", `failed to parse config: ${decoded.failure.message}`);
  }

  async #launch(run: PluginRun, channel: Channel, request: LaunchRequest, config: Uint8Array): Promise<Result<void>> {
    const context = this.#context;
    const saved = run.save();
    if (!saved.ok) return saved;
    const cgroup = run.record.cgroup === undefined ? ok("") : createCgroup(run.record.cgroup);
    if (!cgroup.ok) return cgroup;
    const logs = { ...request.logs, disabled: request.logs.disabled || this.#description?.keepsOwnLogs === true };
    const pipes = await openPipes({ ...request, logs }, run.watcher as RunWatcher, context);
    if (!pipes.ok) return pipes;
    const task = taskOf(request, {
      ...pipes.value,
      context,
      config,
      needsChroot: this.capabilities.filesystem === "chroot",
      totalMhz: this.#plugin.launch.processor.totalMhz,
      cgroupFolder: cgroup.value,
      ownNetwork: this.groupNetwork?.records.read(request.allocId),
    });
    return run.start(channel, task);
  }

  #add(runId: string, record: RunRecord): PluginRun {
    const meter = new UsageMeter(this.#context.clock);
    const attached = (channel: Channel, signal: AbortSignal): void => meter.follow(channel, record.taskId, signal);
    const run = new PluginRun(runId, record, { plugin: this.#plugin, records: this.#records, attached });
    this.#runs.set(runId, { run, meter });
    this.#byTaskId.set(record.taskId, run);
    const kill = (): void => run.stop("SIGKILL", 0);
    this.#context.supervisor.outsideRuns.set(runId, { cgroup: record.cgroup, noticed: run.notice, kill });
    return run;
  }

  /** Kills and forgets a run. A run whose plugin is away is killed later, so the caller does not wait for that. */
  async #discard(runId: string): Promise<void> {
    const run = this.#runs.get(runId)?.run;
    // A start that is under way discards its own run, once it has the handle that is needed for that.
    if (run === undefined || this.#starts.has(runId)) return;
    this.#runs.delete(runId);
    this.#context.supervisor.outsideRuns.delete(runId);
    this.#byTaskId.delete(run.record.taskId);
    const discarded = run.discard();
    if (run.record.handle === undefined) return discarded;
    if (!run.record.exit || !this.#plugin.channel) return;
    const waiter = new AbortController();
    void discarded.then(() => waiter.abort());
    await sleep(this.#context.timers, RELEASE_MS, waiter.signal);
  }

  async #withTask<T>(runId: string, use: (channel: Channel, taskId: string) => Promise<Result<T>>): Promise<Result<T>> {
    const run = this.#runs.get(runId)?.run;
    if (run === undefined || run.record.exit) return noRun(runId);
    const reached = await run.reach(CALL_CONNECT_MS);
    return reached.ok ? use(reached.value, run.record.taskId) : reached;
  }
}

function noRun(runId: string): Result<never> {
  return err("not_found", `no run ${runId}`);
}
