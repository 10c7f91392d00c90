import { mkdirSync } from "node:fs";
import type Docker from "dockerode";
import { err, failureOf, ok, type Result } from "#core/base";
import { containerTask } from "#core/drivers";
import {
  type ExitTime,
  type LaunchRequest,
  readTaskConfig,
  type RunWatcher,
  type TaskAddress,
  type TaskPort,
} from "#client/driver/contract";
import { bootId } from "#client/process";
import { Daemon } from "./daemon.ts";
import { removeDangling } from "./dangling.ts";
import { endpointOf } from "./endpoint.ts";
import { Images } from "./images.ts";
import { mountsOf } from "./mounts.ts";
import { pauseName, publishedPorts } from "./network.ts";
import { policyViolationOf } from "./policy.ts";
import { Records, type RunRecord } from "./records.ts";
import { ContainerRun, isAlive } from "./run.ts";
import type { Launch, Setup } from "./setup.ts";
import { containerName, ownerOf, pauseContainer, taskContainer } from "./specification.ts";
import { explainUnseenMounts, Staging } from "./staging.ts";
import { finishStart, isUnanswered, isUnstarted, startOnce } from "./start.ts";

const TIDY_EVERY_MS = 2_000;
const NAME_RETRY_MS = 200;
const PAUSE_ATTEMPTS = 5;
/** The maximum number of characters of an error that `FINAL` searches. An error may quote a command of any length. */
const ERROR_LENGTH_MAX = 8192;
/** Matches start errors that a retry cannot fix: a missing program or user, or a pause container that has exited. */
const FINAL =
  /executable file .*not found|unable to find user|exec: .*(?:no such file|permission denied)|cannot join network/i;

type Started = Result<{ readonly pid: number }>;

/** The containers that one driver runs on this node. */
export class Containers {
  readonly #setup: Setup;
  readonly #daemon: Daemon;
  readonly #records: Records;
  readonly #images: Images;
  readonly #runs = new Map<string, ContainerRun>();
  /** The runs that an earlier agent has left, and that this one has not yet started again. */
  readonly #inherited: Set<string>;
  /** The runs and allocations that may have a container. Every other container of this driver is dangling. */
  readonly #holders: Set<string>;
  readonly #removals = new Set<Promise<unknown>>();
  #sweepAtMs = 0;

  constructor(setup: Setup) {
    const { stateDirectory, timers, closed } = setup.context;
    mkdirSync(stateDirectory, { recursive: true, mode: 0o700 });
    this.#setup = setup;
    this.#daemon = new Daemon(endpointOf(setup), timers);
    this.#records = new Records(stateDirectory);
    this.#records.write("node", ownerOf(setup), endpointOf(setup));
    this.#images = new Images(this.#daemon, setup, this.#records);
    this.#inherited = new Set(this.#records.ids("run"));
    this.#holders = new Set([...this.#inherited, ...this.#records.ids("network")]);
    closed.addEventListener("abort", () => {
      this.#images.cancelPulls();
      for (const run of this.#runs.values()) run.detach();
    });
    void this.#keepTidy();
  }

  async start(request: LaunchRequest, watcher: RunWatcher, signal: AbortSignal): Promise<Started> {
    const config = readTaskConfig(this.#setup.name, containerTask, request.config);
    if (!config.ok) return config;
    const launch = { ...this.#setup, request, config: config.value };
    const refusal = policyViolationOf(launch, request.mounts);
    if (refusal !== undefined) return err("denied", refusal);
    this.#inherited.delete(request.runId);
    this.#holders.add(request.runId);
    const record = await this.#createTask(launch, watcher, signal);
    const started = record.ok ? await this.#startTask(request.runId, record.value, watcher, signal) : record;
    // An agent that is stopping leaves the container to the next one, because it may be running.
    if (!started.ok && !this.#setup.context.closed.aborted) await this.release(request.runId);
    return started;
  }

  async recover(runId: string, watcher: RunWatcher): Promise<Started> {
    const record = this.#records.read("run", runId);
    if (record === undefined) return err("not_found", "the task has no container");
    const seen = await this.#findStarted(record);
    if (!seen.ok) {
      // Waiting for a stopped daemon would keep the node from being ready. A reboot or the recorded process shows
      // whether the task still runs.
      const isKnown = record.boot !== bootId() || record.process !== undefined;
      if (!isKnown) return seen;
      void this.#watch(runId, record, watcher, undefined);
      return ok({ pid: record.process?.pid ?? 0 });
    }
    const { State: state, Image: image } = seen.value;
    if (record.process === undefined && isUnstarted(seen.value))
      return err("not_found", "the container was never started");
    this.#images.hold(runId, image);
    const ended = this.#watch(runId, record, watcher, seen.value);
    if (!isAlive(seen.value)) await ended;
    return ok({ pid: state.Pid });
  }

  /**
   * Inspects a container, after completing a start that the previous agent may have requested. The daemon may still be
   * carrying out that start, and a new container would then run the task twice.
   */
  async #findStarted({ containerId, boot, process }: RunRecord): Promise<Result<Docker.ContainerInspectInfo>> {
    const seen = await this.#daemon.inspect(containerId);
    if (!seen.ok || process !== undefined || boot !== bootId() || !isUnstarted(seen.value)) return seen;
    const started = await finishStart(this.#daemon, containerId, this.#setup.context.closed);
    return started.ok ? started : this.#daemon.inspect(containerId);
  }

  withRun<T>(runId: string, act: (run: ContainerRun) => Promise<Result<T>>): Promise<Result<T>> {
    const run = this.#runs.get(runId);
    return run === undefined ? Promise.resolve(err("not_found", `no run ${runId}`)) : act(run);
  }

  address(runId: string): TaskAddress | undefined {
    return this.#runs.get(runId)?.address;
  }

  exitTimeMs(runId: string): ExitTime | undefined {
    return this.#runs.get(runId)?.hasExited ? "unknown" : undefined;
  }

  processesOf(runId: string): ContainerRun["processes"] {
    return this.#runs.get(runId)?.processes;
  }

  release(runId: string): Promise<Result<void>> {
    this.#runs.get(runId)?.detach();
    this.#runs.delete(runId);
    this.#setup.context.supervisor.outsideRuns.delete(runId);
    const removal = this.#removeTask(runId).finally(() => this.#removals.delete(removal));
    this.#removals.add(removal);
    return removal;
  }

  async forgetOthers(claimed: ReadonlySet<string>): Promise<Result<void>> {
    const staged = await Staging.runIds(this.#setup.context.stateDirectory);
    const left = [...this.#inherited, ...staged.filter((runId) => !this.#holders.has(runId))];
    for (const runId of left) if (!claimed.has(runId)) await this.release(runId);
    return ok(undefined);
  }

  async settle(): Promise<void> {
    await Promise.all(this.#removals);
  }

  async createNetwork(
    allocId: string,
    hostname: string,
    signal: AbortSignal,
  ): Promise<Result<{ namespacePath: string }>> {
    const recorded = this.#records.write("network", allocId, true);
    if (!recorded.ok) return recorded;
    this.#holders.add(allocId);
    const found = await this.#daemon.inspect(pauseName(allocId));
    const seen = found.ok && isAlive(found.value) ? found : await this.#startPause(allocId, hostname, signal);
    if (!seen.ok)
      return err(seen.failure.code, `the group's network needs a container of infra_image: ${seen.failure.message}`);
    if (!isAlive(seen.value))
      return err("invalid", "the container of infra_image has ended; it must run until it is killed");
    return ok({ namespacePath: `/proc/${seen.value.State.Pid}/ns/net` });
  }

  async removeNetwork(allocId: string): Promise<Result<void>> {
    const removed = await this.#daemon.remove(pauseName(allocId));
    this.#forget("network", allocId, removed.ok);
    return removed;
  }

  async #startPause(
    allocId: string,
    hostname: string,
    signal: AbortSignal,
  ): Promise<Result<Docker.ContainerInspectInfo>> {
    const { options, context } = this.#setup;
    const noticed = (message: string): void => context.logger.log("info", message);
    const image = await this.#images.acquire(allocId, options.infra_image, {
      timeoutMs: options.infra_image_pull_timeout,
      signal,
      noticed,
    });
    if (!image.ok) return image;
    const body = { ...pauseContainer(this.#setup, allocId, hostname), Image: image.value };
    const id = await this.#create(pauseName(allocId), body, PAUSE_ATTEMPTS, signal);
    return id.ok ? startOnce(this.#daemon, id.value, signal) : id;
  }

  async #createTask(launch: Launch, watcher: RunWatcher, signal: AbortSignal): Promise<Result<RunRecord>> {
    const { request, config, options, context } = launch;
    const ports = publishedPorts(launch);
    if (!ports.ok) return ports;
    const container = taskContainer(launch, ports.value);
    if (!container.ok) return container;
    const timeoutMs = config.image_pull_timeout || options.image_pull_timeout;
    const waiter = { timeoutMs, signal, noticed: (message: string) => watcher.noticed(message) };
    const image = await this.#images.acquire(request.runId, config.image, waiter, launch);
    if (!image.ok) return image;
    // Staging follows the pull, because a staged file cannot be mounted once a template has replaced it.
    const staging = new Staging(context.stateDirectory, request.runId);
    await staging.clear();
    const mounts = await mountsOf(launch, staging);
    if (!mounts.ok) return mounts;
    const body = {
      ...container.value,
      Image: image.value,
      HostConfig: { ...container.value.HostConfig, ...mounts.value },
    };
    const id = await this.#create(containerName(request), body, config.container_exists_attempts, signal);
    return id.ok ? ok(recordOf(launch, id.value, ports.value)) : explainUnseenMounts(id);
  }

  async #startTask(runId: string, record: RunRecord, watcher: RunWatcher, signal: AbortSignal): Promise<Started> {
    const recorded = this.#records.write("run", runId, record);
    const seen = recorded.ok
      ? explainUnseenMounts(await startOnce(this.#daemon, record.containerId, signal))
      : recorded;
    if (!seen.ok)
      return FINAL.test(seen.failure.message.slice(0, ERROR_LENGTH_MAX)) ? err("invalid", seen.failure.message) : seen;
    void this.#watch(runId, record, watcher, seen.value);
    return ok({ pid: seen.value.State.Pid });
  }

  /**
   * Creates a container. An existing one with the same name is removed, because it is left over from an earlier run of
   * the same task or from an interrupted start.
   */
  async #create(
    name: string,
    body: Docker.ContainerCreateOptions,
    retries: number,
    signal: AbortSignal,
  ): Promise<Result<string>> {
    for (let attempt = 0; !signal.aborted; attempt++) {
      const created = await this.#daemon.create(name, body);
      if (attempt < retries && isUnanswered(created) && (await this.#daemon.comesBack(signal))) continue;
      if (created.ok || attempt === retries || !created.failure.message.includes("already in use")) return created;
      await this.#daemon.remove(name);
      await this.#daemon.pause(attempt * NAME_RETRY_MS, signal);
    }
    return err("cancelled", "the task was stopped before its container was created");
  }

  async #watch(
    runId: string,
    record: RunRecord,
    watcher: RunWatcher,
    seen: Docker.ContainerInspectInfo | undefined,
  ): Promise<void> {
    if (this.#setup.context.closed.aborted) return;
    const save = (changed: RunRecord): Result<void> => this.#records.write("run", runId, changed);
    const reportsStops = this.#setup.name === "docker";
    const run = new ContainerRun(record, { daemon: this.#daemon, watcher, save, reportsStops });
    this.#runs.get(runId)?.detach();
    this.#runs.set(runId, run);
    this.#setup.context.supervisor.outsideRuns.set(runId, {
      cgroup: record.containerId,
      noticed: (message) => watcher.noticed(message),
      kill: () => void run.signal("SIGKILL"),
    });
    await run.watch(seen);
  }

  async #removeTask(runId: string): Promise<Result<void>> {
    const { options, context } = this.#setup;
    const record = options.gc.container ? this.#records.read("run", runId) : undefined;
    const removed = record === undefined ? undefined : await this.#daemon.remove(record.containerId);
    await new Staging(context.stateDirectory, runId).clear();
    this.#forget("run", runId, removed?.ok === true);
    return removed ?? ok(undefined);
  }

  /** Forgets a run or network. If its container may still exist, it is now dangling and the next sweep starts early. */
  #forget(kind: "run" | "network", holder: string, isRemoved: boolean): void {
    this.#records.remove(kind, holder);
    this.#holders.delete(holder);
    this.#images.release(holder);
    if (!isRemoved) this.#sweepAtMs = 0;
  }

  async #keepTidy(): Promise<void> {
    const { closed, logger } = this.#setup.context;
    while (!closed.aborted) {
      await this.#tidy().catch((cause: unknown) =>
        logger.log("error", `cannot remove unused containers and images: ${failureOf(cause).message}`),
      );
      await this.#daemon.pause(TIDY_EVERY_MS, closed);
    }
  }

  async #tidy(): Promise<void> {
    const nowMs = this.#setup.context.clock.monotonicMs();
    if (nowMs >= this.#sweepAtMs) {
      this.#sweepAtMs = nowMs + this.#setup.options.gc.dangling_containers.period;
      if (!(await removeDangling(this.#daemon, this.#setup, (holder) => this.#holders.has(holder))))
        this.#sweepAtMs = 0;
    }
    await this.#images.collect();
  }
}

function recordOf(
  { request, config, options }: Launch,
  containerId: string,
  published: readonly TaskPort[],
): RunRecord {
  const hasNoLog = (config.logging.type || options.logging.type) === "none";
  return {
    containerId,
    boot: bootId(),
    logs: { ...request.logs, disabled: request.logs.disabled || options.disable_log_collection || hasNoLog },
    hasTerminal: config.tty,
    ports: Object.fromEntries([...request.ports, ...published].map(({ label, to }) => [label, to])),
    prefersIpv6: config.advertise_ipv6_address,
  };
}
