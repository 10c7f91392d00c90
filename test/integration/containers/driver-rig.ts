import { randomUUID } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Logger, orThrow } from "#core/base";
import type { Exit } from "#core/runner";
import { systemClock, systemTimers } from "#cli/platform";
import type { Driver, LaunchRequest, RunWatcher, StartResult } from "#client/driver/contract";
import { docker, podman } from "#client/driver/docker";
import { SupervisorLink } from "#client/supervisor";
import {
  allocPlaces,
  closeAllocDirectory,
  makeContainerAllocDirectory,
  makeContainerDirectory,
  taskPlaces,
} from "#client/task";
import { BUSYBOX_IMAGE, type ContainerDaemon, until } from "#test/support";

const quiet: Logger = { log: () => undefined, child: () => quiet };

/** A task whose folders have been created, ready to start. It collects the exit and the notices from its driver. */
export class RigTask {
  readonly request: LaunchRequest;
  readonly notices: string[] = [];
  #driver: Driver;
  #exit: Exit | undefined;

  constructor(driver: Driver, request: LaunchRequest) {
    this.#driver = driver;
    this.request = request;
  }

  attempt(signal?: AbortSignal): Promise<StartResult> {
    return this.#driver.start(this.request, this.#watcher, signal);
  }

  async recoverWith(driver: Driver): Promise<void> {
    this.#driver = driver;
    orThrow(await driver.recover(this.request.runId, this.#watcher));
  }

  get #watcher(): RunWatcher {
    return { exited: (exit) => (this.#exit = exit), noticed: (notice) => void this.notices.push(notice) };
  }

  async start(): Promise<this> {
    const started = await this.attempt();
    if (!started.ok) throw new Error(started.failure.message);
    return this;
  }

  /** Waits until the task exits, releases its run, and returns its exit status and output. */
  async ended(): Promise<Exit & { stdout: string; stderr: string }> {
    const exit = await until("the task ends", () => this.#exit);
    await this.#driver.release(this.request.runId);
    return { ...exit, stdout: this.log("stdout"), stderr: this.log("stderr") };
  }

  async run(): ReturnType<RigTask["ended"]> {
    return (await this.start()).ended();
  }

  log(stream: string): string {
    return readFileSync(join(this.request.logs.directory, `main.${stream}.0`), "utf8");
  }
}

/** A real driver with a real daemon, but without an agent. */
export class DriverRig implements Disposable {
  driver: Driver;
  readonly nodeId = randomUUID();
  readonly folder = mkdtempSync(join(tmpdir(), "drover-rig-"));
  #closed = new AbortController();

  constructor(daemon: ContainerDaemon, options: object = {}) {
    this.driver = this.#createDriver(daemon, options);
  }

  /** Simulates a restart of the agent by closing the driver and creating a new one. */
  restart(daemon: ContainerDaemon): void {
    this.#closed.abort();
    this.#closed = new AbortController();
    this.driver = this.#createDriver(daemon, {});
  }

  #createDriver({ kind, endpoint }: ContainerDaemon, options: object): Driver {
    const services = { clock: systemClock, timers: systemTimers, logger: quiet };
    const context = {
      ...services,
      nodeId: this.nodeId,
      nodeName: "rig",
      stateDirectory: join(this.folder, "state"),
      supervisor: new SupervisorLink({ ...services, directory: join(this.folder, "supervisor") }),
      hostEnv: {},
      isolation: { chrootEnv: {}, cgroupParent: "drover.slice", clientOptions: {}, isOptional: false },
      ownUid: 0,
      protectedPorts: [{ address: "", port: 4646, owner: "the agent" }],
      closed: this.#closed.signal,
    };
    return orThrow({ docker, podman }[kind].create({ endpoint, infra_image: BUSYBOX_IMAGE, ...options }, context));
  }

  /** Prepares a task that runs a script. By default it has no network, which saves time. */
  task(script: string, config: object = {}, more: Partial<LaunchRequest> = {}): RigTask {
    const allocId = more.allocId ?? randomUUID();
    const alloc = allocPlaces(this.folder, allocId);
    const places = taskPlaces(alloc, "main");
    orThrow(closeAllocDirectory(alloc));
    orThrow(makeContainerAllocDirectory(alloc));
    orThrow(makeContainerDirectory(places));
    return new RigTask(this.driver, {
      runId: `${allocId}-1`,
      allocId,
      taskName: "main",
      groupName: "group",
      jobId: "job",
      jobName: "job",
      namespace: "default",
      taskDirectory: places.root,
      allocDirectory: alloc.shared,
      env: {},
      user: "",
      config: { image: BUSYBOX_IMAGE, command: "sh", args: ["-c", script], network_mode: "none", ...config },
      logs: { directory: alloc.logs, prefix: "main", maxFiles: 2, maxFileSizeBytes: 10_000_000, disabled: false },
      cores: [],
      resources: { cpuMhz: 500, coreMhz: 1000, memoryMb: 64, memoryMaxMb: 0 },
      mounts: [],
      ports: [],
      network: undefined,
      resolvFile: undefined,
      ...more,
    });
  }

  [Symbol.dispose](): void {
    this.#closed.abort();
    rmSync(this.folder, { recursive: true });
  }
}
