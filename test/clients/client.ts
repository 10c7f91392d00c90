import { tmpdir } from "node:os";
import { join } from "node:path";
import { mkdtempSync } from "node:fs";
import { type Clock, err, type Logger, ok, type Result } from "#core/base";
import { AllocatedResources, Allocation, Job, LogConfig, type Node, RestartPolicy, Task, TaskGroup } from "#core/model";
import { empty } from "#core/schema";
import { defaultArtifactSettings } from "#client/artifact";
import type { AllocationBatch, AllocationUpdate, Lease, ServerLink } from "#client/link";
import { type ClientConfig, ClientNode, defaultGarbage } from "#client/node";
import { Outages } from "#client/outages";
import { defaultNetwork } from "#client/network";
import { AgentConsul } from "#client/consul";
import { MemoryLogger, realClock, realRandom, realTimers } from "./machine.ts";

interface ClientParts {
  readonly config: ClientConfig;
  readonly link: ServerLink;
  readonly logger?: Logger;
  readonly clock?: Clock;
}

/** Opens a client with real timers and processes. The clock is the real one unless the test provides another. */
export function openClient({
  config,
  link,
  logger = new MemoryLogger(),
  clock = realClock,
}: ClientParts): Promise<Result<ClientNode>> {
  const readApi = () => Promise.reject(new Error("the simulated server has no HTTP API"));
  const ports = { clock, timers: realTimers, random: realRandom, logger, outages: new Outages(clock, logger) };
  return ClientNode.open({
    ...ports,
    config,
    readApi,
    consul: new AgentConsul(config.name, [], ports),
    serveTask: (socket) => void socket.destroy(),
    link,
  });
}

/** Opens a client and starts it. */
export async function startClient(parts: ClientParts): Promise<ClientNode> {
  const opened = await openClient(parts);
  if (!opened.ok) throw new Error(opened.failure.message);
  opened.value.start();
  return opened.value;
}

/** Simulated servers. They remember which nodes have registered, and the newest status of each allocation. */
export class RememberingServers implements ServerLink {
  readonly nodes: Node[] = [];
  readonly statuses: string[] = [];
  /** All calls from the node in order: `register`, `heartbeat STATUS`, `report ID STATUS` and `report nothing`. */
  readonly calls: string[] = [];
  readonly updates = new Map<string, AllocationUpdate>();
  readonly history: AllocationUpdate[] = [];
  isAway = false;
  /** The answer to registrations and heartbeats. */
  lease: Lease = { heartbeatTtlMs: 1000 };
  /** The id of the region's state. It changes when the servers lose their state. */
  regionId: string;
  onUpdate: (update: AllocationUpdate) => void = () => {};
  #allocations = new Map<string, Allocation>();
  #onBatch: ((batch: AllocationBatch) => void) | undefined;
  #index = 1;

  constructor(regionId = "first") {
    this.regionId = regionId;
  }

  /** Yields nothing, because these servers have no other node whose disk they could relay. */
  async *askForDisk(): AsyncGenerator<never> {}

  signIdentity(): Promise<Result<string>> {
    return Promise.resolve(err("denied", "the simulated server has no keys"));
  }

  register(node: Node): Promise<Result<Lease>> {
    if (this.isAway) return Promise.resolve(err("unavailable", "away"));
    this.nodes.push(node);
    this.calls.push("register");
    return Promise.resolve(ok(this.lease));
  }

  heartbeat({ status }: { status: string }): Promise<Result<Lease>> {
    if (this.isAway) return Promise.resolve(err("unavailable", "away"));
    this.statuses.push(status);
    this.calls.push(`heartbeat ${status}`);
    return Promise.resolve(ok(this.lease));
  }

  updateAllocations(updates: readonly AllocationUpdate[]): Promise<Result<void>> {
    if (this.isAway) return Promise.resolve(err("unavailable", "away"));
    if (updates.length === 0) this.calls.push("report nothing");
    for (const update of updates) {
      this.calls.push(`report ${update.id} ${update.clientStatus}`);
      this.updates.set(update.id, update);
      this.history.push(update);
      this.onUpdate(update);
    }
    return Promise.resolve(ok(undefined));
  }

  watchAllocations(_: unknown, onBatch: (batch: AllocationBatch) => void): Disposable {
    this.#onBatch = onBatch;
    queueMicrotask(() => this.list());
    return {
      [Symbol.dispose]: () => {
        this.#onBatch = undefined;
      },
    };
  }

  /** Sends the complete list of allocations, as real servers do whenever a node connects. */
  list(): void {
    this.#onBatch?.({
      index: this.#index,
      isFull: true,
      regionId: this.regionId,
      changed: [...this.#allocations.values()],
      removed: [],
    });
  }

  place(...allocations: readonly Allocation[]): void {
    for (const allocation of allocations) this.#allocations.set(allocation.id, allocation);
    this.#onBatch?.({
      index: ++this.#index,
      isFull: false,
      regionId: this.regionId,
      changed: allocations,
      removed: [],
    });
  }

  /** Changes an allocation while the node is away. The node learns of it from its next complete list. */
  changeUnnoticed(allocation: Allocation): void {
    this.#allocations.set(allocation.id, allocation);
  }

  stop(allocation: Allocation): void {
    this.place({ ...allocation, desiredStatus: "stop" });
  }

  /** Simulates servers that lose their state and come back as another region. The node is not notified. */
  forgetAll(regionId: string): void {
    this.#allocations.clear();
    this.regionId = regionId;
  }

  remove(allocId: string): void {
    this.#allocations.delete(allocId);
    this.#onBatch?.({ index: ++this.#index, isFull: false, regionId: this.regionId, changed: [], removed: [allocId] });
  }
}

export function clientConfig(directory = mkdtempSync(join(tmpdir(), "drover-client-"))): ClientConfig {
  return {
    name: "test-node",
    region: "global",
    datacenter: "dc1",
    nodeClass: "",
    nodePool: "default",
    meta: { rack: "r1" },
    stateDirectory: join(directory, "state"),
    allocDirectory: join(directory, "alloc"),
    network: { ...defaultNetwork, cniPath: "" },
    fingerprint: {
      networkInterface: "",
      loopbackOnly: true,
      hostNetworks: [],
      prefersIpv6: false,
      networkSpeedMbits: 0,
      cpuTotalComputeMhz: 4000,
      memoryTotalMib: 4096,
      diskTotalMib: 20000,
      diskFreeMib: 20000,
      minDynamicPort: 20000,
      maxDynamicPort: 32000,
      reservableCores: undefined,
      reserved: { cpuMhz: 0, memoryMib: 0, diskMib: 0, ports: "", cores: [] },
      advertiseAddress: "127.0.0.1:4646",
    },
    options: { "driver.allowlist": "raw_exec" },
    plugins: { raw_exec: { enabled: true } },
    artifact: defaultArtifactSettings,
    template: {},
    maxKillTimeoutMs: 30_000,
    garbage: defaultGarbage,
    nodeMaxAllocs: 0,
    volumes: {
      configured: [],
      volumesDirectory: join(directory, "volumes"),
      pluginDirectory: join(directory, "plugins"),
      isCollectedWithNode: false,
    },
    hostEnv: { PATH: "/usr/local/bin:/usr/bin:/bin", GITHUB_TOKEN: "hidden" },
    ownUid: process.getuid?.() ?? 0,
  };
}

const SECOND = 1e9;

export const noRestarts: RestartPolicy = {
  attempts: 0,
  intervalNs: 10 * SECOND,
  delayNs: SECOND,
  mode: "fail",
  renderTemplates: false,
};

/** Returns a raw_exec task that runs `script` in a shell. */
export function shellTask(name: string, script: string, more: Partial<Task> = {}): Task {
  return empty(Task, {
    name,
    driver: "raw_exec",
    config: { command: "/bin/sh", args: ["-c", script] },
    killTimeoutNs: SECOND,
    logConfig: empty(LogConfig, { maxFiles: 10, maxFileSizeMb: 10 }),
    ...more,
  });
}

export function jobOf(
  id: string,
  type: "service" | "batch",
  tasks: readonly Task[],
  group: Partial<TaskGroup> = {},
): Job {
  const only = empty(TaskGroup, { name: "web", count: 1, tasks, restartPolicy: noRestarts, ...group });
  return empty(Job, {
    id,
    name: id,
    type,
    namespace: "default",
    region: "global",
    datacenters: ["dc1"],
    taskGroups: [only],
  });
}

export function allocationOf(id: string, job: Job, more: Partial<Allocation> = {}): Allocation {
  const group = job.taskGroups?.[0] as TaskGroup;
  return empty(Allocation, {
    id,
    name: `${job.id}.${group.name}[0]`,
    namespace: "default",
    jobId: job.id,
    job,
    taskGroup: group.name,
    desiredStatus: "run",
    clientStatus: "pending",
    allocatedResources: empty(AllocatedResources, {
      tasks: Object.fromEntries(
        (group.tasks ?? []).map((task) => [
          task.name,
          {
            cpu: { cpuShares: 100, reservedCores: null },
            memory: { memoryMb: 64, memoryMaxMb: 0 },
            networks: null,
            devices: null,
          },
        ]),
      ),
      shared: {
        networks: null,
        diskMb: 300,
        ports: [{ label: "http", value: 21234, to: 0, hostIp: "127.0.0.1", ignoreCollision: false }],
      },
    }),
    ...more,
  });
}
