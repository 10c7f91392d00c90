import { type AllocationBatch, type NodeCredentials, RpcLink } from "#client/link";
import { Presence, StatusReporter } from "#client/node";
import { Secret, uuidFrom } from "#core/base";
import { type Allocation, hasEnded, NetworkResource, Node, NodeReservedResources, NodeResources } from "#core/model";
import { empty } from "#core/schema";
import { Violation } from "../raft/ledger.ts";
import type { Agent, Host } from "./host.ts";
import { NODE_MHZ } from "./jobs.ts";
import type { Server } from "./server.ts";
import type { Surroundings } from "./surroundings.ts";
import { asByteStream } from "./sockets.ts";
import { type KeptAllocation, Runner, type TaskProcess } from "./tasks.ts";

const CONNECT_MS = 20_000;

type Connections = ReturnType<NonNullable<ConstructorParameters<typeof RpcLink>[0]["connect"]>>;

interface NodeSurroundings extends Surroundings {
  readonly servers: readonly Server[];
}

/** A machine that runs tasks. The tasks and the stored allocations outlive its agent. */
export class NodeMachine {
  readonly region: NodeSurroundings;
  readonly host: Host;
  readonly node: Node;
  readonly kept = new Map<string, KeptAllocation>();
  /** The index of the newest state that a server has sent. */
  knownIndex = 0;
  isKeptDown = false;
  client: Client | undefined;

  constructor(region: NodeSurroundings, host: Host, disk: string) {
    this.region = region;
    this.host = host;
    this.node = describeNode(host, disk);
  }

  /** Returns the running processes by the ids of their allocations. */
  running(): Map<string, TaskProcess> {
    return new Map(
      [...this.kept].flatMap(([id, kept]) => (kept.process && !kept.process.exit ? [[id, kept.process]] : [])),
    );
  }

  start(): void {
    if (this.client || this.isKeptDown) return;
    this.region.world.note(this.host.name, "starts");
    this.client = new Client(this, this.host.startAgent());
  }

  crash(downMs: number, keepsPower: boolean): boolean {
    const { agent, world, name } = this.host;
    world.note(name, keepsPower ? "ends" : "loses power");
    this.host.agent = this.client = undefined;
    this.host.hasPower &&= keepsPower;
    if (!keepsPower) for (const task of this.running().values()) task.end(-1, true);
    else if (agent) this.region.network.reset(agent);
    world.after(downMs, () => this.start());
    return agent !== undefined;
  }
}

/** The real link, heartbeats and reports of a client, connected as `ClientNode` connects them. */
class Client {
  readonly #machine: NodeMachine;
  readonly #agent: Agent;
  readonly #link: RpcLink;
  readonly #presence: Presence;
  readonly #reporter: StatusReporter;
  readonly #runners = new Map<string, Runner>();
  readonly #abort = new AbortController();
  #watch: Disposable | undefined;
  #hasList = false;

  constructor(machine: NodeMachine, agent: Agent) {
    const { region, node } = machine;
    const credentials = { nodeId: node.id, secretId: node.secretId };
    this.#machine = machine;
    this.#agent = agent;
    this.#link = new RpcLink({
      ...agent.ports,
      servers: region.servers.map(({ address }) => address),
      region: region.name,
      requests: () => undefined,
      connect: (address) => this.#connect(address),
    });
    const ports = { ...agent.ports, link: this.#link, signal: this.#abort.signal };
    this.#reporter = new StatusReporter({ ...ports, nodeId: node.id });
    this.#presence = new Presence({
      ...ports,
      credentials,
      node: () => node,
      onReached: () => {},
      silenceLimitMs: () => undefined,
      onRegistered: () => this.#registered(credentials),
    });
    for (const kept of machine.kept.values()) this.#run(kept);
    this.#presence.start();
  }

  close(): void {
    this.#abort.abort();
    this.#presence.stop();
    this.#reporter.stop();
    for (const runner of this.#runners.values()) runner.detach();
    this.#link.close();
  }

  #connect(address: string): Connections {
    const { network, servers } = this.#machine.region;
    const server = servers.find((each) => each.address === address);
    const open = (): ReturnType<Connections["control"]> => {
      const { stream } = network.connect(this.#agent, address, CONNECT_MS, (far) =>
        server?.process?.gate.accept("nodeStream", asByteStream(far)),
      );
      return stream as unknown as ReturnType<Connections["control"]>;
    };
    return { address, control: open, data: open, close: () => {} };
  }

  #registered(credentials: NodeCredentials): void {
    if (this.#watch) return this.#settle();
    this.#watch = this.#link.watchAllocations(credentials, (batch) => {
      this.#apply(batch);
      if (!batch.isFull) return;
      if (this.#hasList) return this.#presence.reached();
      this.#hasList = true;
      this.#settle();
    });
    this.#settle();
  }

  #settle(): void {
    if (this.#hasList) this.#reporter.confirm(() => this.#presence.ready());
  }

  #apply({ index, isFull, changed, removed }: AllocationBatch): void {
    const { knownIndex, host } = this.#machine;
    if (index < knownIndex)
      throw new Violation("current allocations", `${host.name} gets index ${index} after ${knownIndex}`);
    this.#machine.knownIndex = index;
    for (const allocation of changed) this.#take(allocation, isFull);
    const missing = isFull
      ? [...this.#runners.keys()].filter((id) => !changed.some((each) => each.id === id))
      : removed;
    for (const id of missing) this.#runners.get(id)?.stop();
  }

  #take(allocation: Allocation, isFull: boolean): void {
    const { id, clientStatus } = allocation;
    const runner = this.#runners.get(id);
    if (runner) runner.update(allocation);
    else if (!hasEnded(clientStatus) && allocation.job) this.#run({ allocation });
    if (!runner || runner.report.status.status === clientStatus || !(isFull || clientStatus === "unknown")) return;
    this.#reporter.forget(id);
    this.#report(runner);
  }

  #run(kept: KeptAllocation): void {
    const runner: Runner = new Runner(kept, this.#agent, this.#machine.region.has("flaky-tasks"), () =>
      this.#report(runner),
    );
    this.#machine.kept.set(kept.allocation.id, kept);
    this.#runners.set(kept.allocation.id, runner);
    runner.start();
  }

  #report({ report, machine }: Runner): void {
    if (report.allocation.clientStatus === "lost" && !machine.isDone) this.#reporter.forget(report.allocation.id);
    else this.#reporter.report(report);
  }
}

function describeNode({ name, ip, random }: Host, disk: string): Node {
  return empty(Node, {
    id: uuidFrom(random),
    secretId: new Secret(uuidFrom(random)),
    name,
    datacenter: "dc1",
    nodePool: "default",
    meta: { disk },
    drivers: {
      raw_exec: {
        attributes: null,
        detected: true,
        healthy: true,
        healthDescription: "",
        updateTimeMs: 0,
        taskSchema: "",
      },
    },
    status: "initializing",
    schedulingEligibility: "eligible",
    reservedResources: empty(NodeReservedResources),
    nodeResources: empty(NodeResources, {
      cpu: { cpuShares: NODE_MHZ, totalCpuCores: 4, reservableCpuCores: null },
      memory: { memoryMb: 8192 },
      disk: { diskMb: 100_000 },
      networks: [empty(NetworkResource, { mode: "host", device: "eth0", ip })],
    }),
  });
}
