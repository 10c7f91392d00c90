import { setMaxListeners } from "node:events";
import { cpus, uptime } from "node:os";
import { join } from "node:path";
import { type Clock, err, failureOf, type Logger, ok, type Random, type Result, type Timers } from "#core/base";
import { withConsulFacts } from "#core/consul";
import { type Node, withOutages } from "#core/model";
import type { DiagnosisRequest, NodeAnswer } from "#core/rpc";
import { type AllocEnvironment, AllocStore, allocTurns } from "#client/alloc";
import { Downloader } from "#client/artifact";
import { Prober } from "#client/checks";
import type { AgentConsul } from "#client/consul";
import type { Driver } from "#client/driver/contract";
import { fingerprintMachine, reservationWarnings, watchDriver } from "#client/fingerprint";
import { Disks } from "#client/migration";
import { Networks } from "#client/network";
import { SupervisorLink } from "#client/supervisor";
import { passedOn, removeTree } from "#client/task";
import type { ReadApi } from "#client/template";
import type { NodeVault, VaultClusterConfig } from "#client/vault";
import { NodeVolumes } from "#client/volume";
import { AllocationWatch } from "./allocation-watch.ts";
import { Allocations } from "./allocations.ts";
import { ClientCommands } from "./commands.ts";
import type { ClientConfig } from "./config.ts";
import { openContact, type ServerContact } from "./contact.ts";
import { DiskCapacity } from "./disk-capacity.ts";
import { createDrivers, type NodeDrivers } from "./drivers.ts";
import { makeFolders } from "./folders.ts";
import { GarbageCollector } from "./garbage.ts";
import { loadIdentity, type NodeIdentity, saveIdentity } from "./identity.ts";
import { lazyTemplates } from "./lazy-templates.ts";
import { lockDirectory } from "./lock.ts";
import { NodeLogs } from "./node-logs.ts";
import { type NodeMeta, nodeMeta, nodeRecord, withForgotten } from "./node-record.ts";
import { openVault } from "./open-vault.ts";
import { Presence } from "./presence.ts";
import { RegionMemory } from "./region-memory.ts";
import { StatusReporter } from "./reporter.ts";
import { logRunning } from "./running-tasks.ts";
import { TaskCommands } from "./task-commands.ts";
import { NodeTokens } from "./tokens.ts";
import type { AllocationBatch, NodeCredentials, ServerLink } from "#client/link";
import { sleep } from "#client/waiting";
import type { Outages } from "#client/outages";
import { bootId } from "#client/process";

export interface ClientNodeOptions {
  readonly config: ClientConfig;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
  readonly consul: AgentConsul;
  readonly link: ServerLink;
  readonly outages: Outages;
  /** Reads the services that templates ask for. */
  readonly readApi: ReadApi;
  readonly serveTask: AllocEnvironment["serveTask"];
  /** Answers diagnostic requests about the agent's own process. */
  readonly diagnose?: (request: DiagnosisRequest, signal: AbortSignal) => Promise<Result<NodeAnswer>>;
  readonly observer?: AllocEnvironment["observer"];
  readonly serveProxy?: AllocEnvironment["serveProxy"];
  readonly vaultClusters?: readonly VaultClusterConfig[];
  /** The path of the supervisor's built entry point. Only tests set it. */
  readonly supervisorEntry?: string | undefined;
}

export interface LeaveOptions {
  /** Whether to end the tasks, as `-dev` does. Otherwise they keep running, and the next agent takes them over. */
  readonly stopTasks: boolean;
  /** An upper limit for the kill timeouts of tasks, in milliseconds. */
  readonly killTimeoutCapMs: number;
  /** The time limit for leaving. Tasks that still run one second before it expires get SIGKILL. */
  readonly deadlineMs: number;
  /** Whether to remove the state and the directories of allocations. */
  readonly removeFiles: boolean;
  /** The command that the log suggests for stopping the tasks that keep running. */
  readonly stopCommand?: string | undefined;
  /** When this signal aborts, tasks that still run get SIGKILL at once. */
  readonly hurry?: AbortSignal | undefined;
}

const WAIT_STEP_MS = 20;
/** The maximum time to wait for the servers to accept the last reports. */
const FLUSH_MS = 2_000;
/** The maximum time to wait for tasks to exit after SIGKILL. */
const FORCED_MS = 1_000;

/** The client part of an agent. It makes this machine a node and runs the allocations of that node. */
export class ClientNode {
  readonly allocations: Allocations;
  readonly garbage: GarbageCollector;
  readonly commands: ClientCommands;
  readonly logs: NodeLogs;
  readonly tokens: NodeTokens;
  readonly volumes: NodeVolumes;
  readonly #options: ClientNodeOptions;
  readonly #supervisor: SupervisorLink;
  readonly #drivers: readonly Driver[];
  readonly #devices: NodeDrivers["devices"];
  readonly #helpersEnded: NodeDrivers["helpersEnded"];
  readonly #networks: Networks;
  readonly #vault: NodeVault | undefined;
  readonly #presence: Presence;
  readonly #reporter: StatusReporter;
  readonly #abort: AbortController;
  readonly #lock: Disposable;
  readonly #region: RegionMemory;
  readonly #contact: ServerContact;
  readonly #disk: DiskCapacity;
  readonly #watch: AllocationWatch;
  #identity: NodeIdentity;
  #node: Node;
  #hasList = false;
  #restoreIndex: number | undefined;
  #maxKillTimeoutMs: number;

  private constructor(options: ClientNodeOptions, parts: Parts) {
    const { config, clock, timers, random, logger, link } = options;
    this.#abort = parts.abort;
    const { signal } = this.#abort;
    this.#options = options;
    this.#supervisor = parts.supervisor;
    this.#drivers = [...parts.drivers.values()];
    this.#devices = parts.devices;
    this.#helpersEnded = parts.helpersEnded;
    this.#lock = parts.lock;
    this.volumes = parts.volumes;
    this.#networks = parts.networks;
    this.#vault = parts.vault;
    this.#identity = parts.identity;
    this.tokens = new NodeTokens(link, this.#credentials, clock);
    this.#region = parts.region;
    this.#contact = parts.contact;
    this.#disk = new DiskCapacity(config.stateDirectory);
    this.#node = withForgotten(
      parts.networks.describe(parts.volumes.describe(parts.vault?.describe(parts.node) ?? parts.node)),
      this.#region.forgottenCount,
    );
    this.#maxKillTimeoutMs = config.maxKillTimeoutMs;
    this.#presence = new Presence({
      link: this.#region.observing(link),
      credentials: this.#credentials,
      node: () => this.#node,
      clock,
      timers,
      random,
      logger,
      signal,
      onReached: (agoMs) => void this.#contact.reached(agoMs),
      silenceLimitMs: () => this.#contact.limitMs,
      onRegistered: () => this.#registered(),
    });
    const watched = { credentials: this.#credentials, presence: this.#presence };
    this.#watch = new AllocationWatch({ ...options, ...watched, apply: (batch) => this.#apply(batch) });
    const store = new AllocStore({ stateDirectory: config.stateDirectory, timers, logger });
    const syncEnds = (allocIds: readonly string[]): Promise<void> => store.syncProgress(allocIds);
    this.#reporter = new StatusReporter({ link, nodeId: this.#node.id, clock, timers, logger, signal, syncEnds });
    this.logs = new NodeLogs({ config, runnerOf: (allocId) => this.allocations.get(allocId), clock, logger });
    this.allocations = new Allocations({
      environment: this.#environment(parts),
      store,
      region: this.#region,
      reporter: this.#reporter,
      keepLogs: (allocId) => this.logs.keep(allocId),
      changed: (allocId) => this.#contact.changed(allocId),
      recovered: () => this.#settle(),
    });
    this.garbage = new GarbageCollector({
      config: config.garbage,
      removeExpiredLogs: () => this.logs.removeExpired(),
      allocations: this.allocations,
      allocDirectory: config.allocDirectory,
      timers,
      logger,
    });
    this.commands = this.#createCommands();
    this.#region.onChange = () => {
      this.#node = withForgotten(this.#node, this.#region.forgottenCount);
      this.#presence.changed();
    };
  }

  /**
   * Examines the machine and takes over the allocations of an earlier agent. Call `start` afterwards to connect to the
   * servers.
   */
  static async open(options: ClientNodeOptions): Promise<Result<ClientNode>> {
    const { config } = options;
    const folders = makeFolders(config);
    if (!folders.ok) return folders;
    const lock = lockDirectory(config.stateDirectory);
    if (!lock.ok) return lock;
    const abort = new AbortController();
    // Lift the listener limit. Every driver listens to this signal, so Node would otherwise warn of a leak.
    setMaxListeners(0, abort.signal);
    const opened = await ClientNode.#openLocked(options, lock.value, abort).catch((thrown: unknown) =>
      err("io", `cannot open the client's state in ${config.stateDirectory}: ${failureOf(thrown).message}`),
    );
    if (!opened.ok) abort.abort();
    if (!opened.ok) lock.value[Symbol.dispose]();
    return opened;
  }

  static async #openLocked(
    options: ClientNodeOptions,
    lock: Disposable,
    abort: AbortController,
  ): Promise<Result<ClientNode>> {
    const { config, random, logger, timers } = options;
    const { stateDirectory } = config;
    const identity = loadIdentity(stateDirectory, random, logger);
    if (!identity.ok) return identity;
    const region = RegionMemory.open(config.stateDirectory, logger);
    if (!region.ok) return region;
    const contact = openContact(stateDirectory, options);
    if (!contact.ok) return contact;
    const volumes = await NodeVolumes.open({ ...options, ...config, config: config.volumes, identity: identity.value });
    if (!volumes.ok) return volumes;
    const directory = join(config.stateDirectory, "supervisor");
    const supervisor = new SupervisorLink({ directory, timers, logger, entry: options.supervisorEntry });
    const shared = { nodeId: identity.value.id, supervisor, clock: options.clock, timers, logger };
    const created = await createDrivers(config, { ...shared, closed: abort.signal });
    if (!created.ok) return created;
    const { drivers } = created.value;
    const fingerprint = await fingerprintMachine(
      { ...config.fingerprint, allocDirectory: config.allocDirectory, options: config.options },
      drivers.values(),
      options.clock.nowMs(),
    );
    if (!fingerprint.ok) return fingerprint;
    for (const warning of reservationWarnings(fingerprint.value)) logger.log("warn", warning);

    const node = nodeRecord(config, identity.value, fingerprint.value);
    const networks = await Networks.open({ config: config.network, stateDirectory, drivers, timers, logger });
    if (!networks.ok) return networks;
    const vault = await openVault(stateDirectory, options);
    if (!vault.ok) return vault;
    const client = new ClientNode(options, {
      vault: vault.value,
      networks: networks.value,
      abort,
      supervisor,
      lock,
      identity: identity.value,
      region: region.value,
      contact: contact.value,
      volumes: volumes.value,
      node,
      ...created.value,
    });
    const restored = client.#restore();
    if (!restored.ok) return restored;
    contact.value.watch(client.allocations);
    const claimed = new Set([...client.allocations.all].flatMap((runner) => runner.claimedRuns()));
    for (const driver of drivers.values()) void driver.forgetOthers(claimed);
    return ok(client);
  }

  #restore(): Result<void> {
    const attached = this.#options.consul.attach({
      id: this.#node.id,
      stateDirectory: this.#options.config.stateDirectory,
      sign: (name, signal) => this.tokens.sign(name, signal),
      isLive: (allocId) => this.allocations.get(allocId)?.isDone === false,
    });
    const restored = attached.ok ? this.allocations.restore() : attached;
    return restored.ok ? this.#disk.restore(this.allocations.all, this.#options.logger) : restored;
  }

  get node(): Node {
    return this.#node;
  }

  get lastHeartbeat(): Presence["lastHeartbeat"] {
    return this.#presence.lastHeartbeat;
  }

  get isReady(): boolean {
    return this.#presence.isReady;
  }

  start(): void {
    const { outages, consul } = this.#options;
    const described = (): Node => withOutages(withConsulFacts(this.#node, consul.facts), outages.all);
    this.#node = this.#devices.describe(described());
    const changed = (node: Node): void => {
      this.#node = node;
      this.#presence.changed();
    };
    consul.onFacts = () => changed(described());
    outages.onChange = () => changed(described());
    const watch = { ...this.#options, signal: this.#abort.signal, node: () => this.#node, changed };
    // The first registration must already count the disk space of the restored allocations.
    this.#disk.watch(watch);
    this.#presence.start();
    this.garbage.start();
    for (const driver of this.#drivers) watchDriver(driver, watch);
    this.#devices.watch(() => changed(this.#devices.describe(this.#node)));
    this.volumes.holders.keepOnly([...this.allocations.all].map(({ allocation }) => allocation.id));
    this.volumes.start(() => changed(this.volumes.describe(this.#node)));
    const isLive = (allocId: string): boolean => this.allocations.get(allocId)?.isDone === false;
    this.#networks.watch({ isLive, changed: () => changed(this.#networks.describe(this.#node)) });
    this.#vault?.start({ ...watch, isLive });
  }

  get diagnose(): ClientNodeOptions["diagnose"] {
    return this.#options.diagnose;
  }

  get meta(): NodeMeta {
    return nodeMeta(this.#options.config, this.#identity);
  }

  /**
   * Sets metadata of the node, or removes it if the value is null. The change survives restarts, and the servers are
   * told.
   */
  setMeta(changes: Readonly<Record<string, string | null>>): Result<NodeMeta> {
    const { config } = this.#options;
    const fixed = nodeMeta(config, this.#identity).static;
    const merged = Object.entries({ ...this.#identity.dynamicMeta, ...changes });
    const kept = merged.filter(([key, value]) => value !== null || Object.hasOwn(fixed, key));
    const changed: NodeIdentity = { ...this.#identity, dynamicMeta: Object.fromEntries(kept) };
    const saved = saveIdentity(config.stateDirectory, changed);
    if (!saved.ok) return saved;
    this.#identity = changed;
    this.#node = { ...this.#node, meta: nodeMeta(config, changed).meta };
    this.#presence.changed();
    return ok(this.meta);
  }

  /** Closes the client. Fails with `timeout` if `stopTasks` is set and tasks still run at the deadline. */
  async leave(options: LeaveOptions): Promise<Result<void>> {
    this.garbage.stop();
    this.volumes.close();
    this.#networks.stop();
    const stopped = options.stopTasks ? await this.#stopTasks(options) : ok(undefined);
    await Promise.all([this.#flushReports(options.hurry), this.#options.consul.close()]);
    this.#watch.close();
    this.#abort.abort();
    this.#presence.stop();
    this.#contact.close();
    this.#reporter.stop();
    if (!options.stopTasks) logRunning(this.allocations, this.#options.logger, options.stopCommand);
    this.allocations.detachAll();
    await this.#vault?.close(options.stopTasks);
    if (options.stopTasks) for (const driver of this.#drivers) await driver.settle?.();
    await this.#helpersEnded();
    if (options.stopTasks) await this.#supervisor.leave();
    this.#supervisor.close();
    this.#lock[Symbol.dispose]();
    if (options.removeFiles && stopped.ok) await this.#removeFiles();
    return stopped;
  }

  /** Sends the last reports. If the servers do not answer in time, the next agent sends them. */
  async #flushReports(hurry?: AbortSignal): Promise<void> {
    const flushed = this.#reporter.flush();
    await new Promise<void>((resolve) => {
      const timer = this.#options.timers.after(FLUSH_MS, resolve);
      hurry?.addEventListener("abort", () => resolve());
      void flushed.then(() => timer.cancel()).then(resolve);
    });
  }

  get #credentials(): NodeCredentials {
    return { nodeId: this.#identity.id, secretId: this.#identity.secretId };
  }

  #environment({ drivers, devices }: Parts): AllocEnvironment {
    const { config, clock, timers, random, logger } = this.#options;
    return {
      clock,
      sinceBoot: () => ({ boot: bootId(), uptimeMs: uptime() * 1000 }),
      timers,
      random,
      logger: logger.child("alloc"),
      drivers,
      devices,
      usableDrivers: { has: (name) => this.#node.drivers?.[name]?.detected === true },
      consul: this.#options.consul,
      outages: this.#options.outages,
      wantedCheck: this.#watch,
      turn: allocTurns(),
      prober: new Prober(timers),
      volumes: this.volumes,
      networks: this.#networks,
      disks: this.#createDisks(),
      signIdentity: (name, signal) => this.tokens.sign(name, signal),
      serveTask: this.#options.serveTask,
      observer: this.#options.observer,
      serveProxy: this.#options.serveProxy,
      allocDirectory: config.allocDirectory,
      stateDirectory: config.stateDirectory,
      region: config.region,
      vault: this.#vault,
      downloader: new Downloader(config.artifact, timers),
      templates: lazyTemplates({
        ...this.#options,
        settings: config.template,
        region: config.region,
        credentials: this.#credentials,
        isForgotten: (allocId) => this.#region.isForgotten(allocId),
      }),
      maxKillTimeoutNs: () => this.#maxKillTimeoutMs * 1e6,
      hostEnv: passedOn(config.hostEnv, config.options),
      node: () => this.#node,
    };
  }

  #createCommands(): ClientCommands {
    const { config, clock, timers, logger } = this.#options;
    return new ClientCommands({
      allocations: this.allocations,
      garbage: this.garbage,
      devices: this.#devices,
      allocDirectory: config.allocDirectory,
      coreMhz: (this.#node.nodeResources?.cpu.cpuShares ?? 0) / Math.max(1, cpus().length),
      taskCommands: new TaskCommands({ isDisabled: config.disableRemoteExec ?? false, timers, logger }),
      clock,
      timers,
    });
  }

  #createDisks(): Disks {
    const { clock, timers, link } = this.#options;
    const caller = { nodeId: this.#identity.id, secretId: this.#identity.secretId.reveal("authenticate") };
    const { signal } = this.#abort;
    return new Disks({ clock, timers, signal, ask: (query, ended) => link.askForDisk({ ...query, ...caller }, ended) });
  }

  #registered(): void {
    this.#watch.start();
    this.allocations.repeatFinishedWork();
    this.#settle();
  }

  async #apply(batch: AllocationBatch): Promise<void> {
    await this.allocations.apply(batch);
    // Without a lease, the servers may already be counting the time until they replace the tasks.
    if (this.#presence.hasLease) void this.#contact.reached();
    else this.#contact.check();
    this.#presence.allocationsChanged();
    if (batch.isFull) this.#listed(batch);
  }

  #listed({ restoreIndex }: AllocationBatch): void {
    // A snapshot may contain an older description of this node.
    if (this.#hasList && restoreIndex !== this.#restoreIndex) this.#presence.changed();
    this.#restoreIndex = restoreIndex;
    if (this.#hasList) return this.#presence.reached();
    this.#hasList = true;
    this.#settle();
  }

  /** Declares the node ready, once it has received its allocations and the servers have received its reports. */
  #settle(): void {
    const isSure = (): boolean => this.#hasList && this.allocations.checkExits();
    if (isSure()) this.#reporter.confirm(() => isSure() && this.#presence.ready());
  }

  async #stopTasks(options: LeaveOptions): Promise<Result<void>> {
    this.#maxKillTimeoutMs = Math.min(this.#maxKillTimeoutMs, options.killTimeoutCapMs);
    this.#watch.close();
    for (const runner of this.allocations.all) runner.refresh();
    this.allocations.stopAll();
    if (await this.#quietWithin(Math.max(0, options.deadlineMs - FORCED_MS), options.hurry)) return ok(undefined);
    for (const { driver, runId } of [...this.allocations.all].flatMap((runner) => runner.liveTasks()))
      await driver.signal(runId, "SIGKILL");
    return (await this.#quietWithin(FORCED_MS)) ? ok(undefined) : err("timeout", "tasks are still running");
  }

  async #quietWithin(delayMs: number, hurry?: AbortSignal): Promise<boolean> {
    const { clock } = this.#options;
    const deadlineMs = clock.monotonicMs() + delayMs;
    const mayWait = (): boolean => clock.monotonicMs() < deadlineMs && hurry?.aborted !== true;
    while (!this.allocations.isQuiet && mayWait()) await sleep(this.#options.timers, WAIT_STEP_MS);
    return this.allocations.isQuiet;
  }

  async #removeFiles(): Promise<void> {
    if (!(await this.allocations.undoHooks())) return;
    for (const folder of [this.#options.config.allocDirectory, this.#options.config.stateDirectory])
      await removeTree(folder);
  }
}

interface Parts extends NodeDrivers {
  readonly vault: NodeVault | undefined;
  readonly networks: Networks;
  readonly abort: AbortController;
  readonly supervisor: SupervisorLink;
  readonly lock: Disposable;
  readonly identity: NodeIdentity;
  readonly region: RegionMemory;
  readonly contact: ServerContact;
  readonly volumes: NodeVolumes;
  readonly node: Node;
}
