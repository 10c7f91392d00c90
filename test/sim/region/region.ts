import type { AgentOptions } from "#cli/agent";
import { History } from "./history.ts";
import { Host } from "./host.ts";
import type { Network } from "./network.ts";
import { NodeMachine } from "./node.ts";
import { Requests } from "./requests.ts";
import type { Condition, Scenario } from "./scenario.ts";
import { Server } from "./server.ts";
import type { Federated } from "./federated.ts";
import type { World } from "./world.ts";

const defaultHeartbeats = { min_heartbeat_ttl: 10_000, heartbeat_grace: 10_000, failover_heartbeat_ttl: 300_000 };
/** With these settings, a fault of a few seconds is enough to lose a node. */
const shortHeartbeats = { min_heartbeat_ttl: 2000, heartbeat_grace: 1000, failover_heartbeat_ttl: 6000 };

/** The servers and nodes of one region. Several regions can share a network if they have different numbers. */
export class Region {
  readonly name: string;
  readonly world: World;
  readonly network: Network;
  readonly scenario: Scenario;
  readonly heartbeats: typeof defaultHeartbeats;
  readonly settings: AgentOptions["settings"];
  readonly history: History;
  readonly federated: Federated | undefined;
  readonly requests = new Requests();
  readonly servers: readonly Server[];
  readonly nodes: readonly NodeMachine[];

  constructor(network: Network, number: number, scenario: Scenario, federated?: Federated) {
    this.name = federated?.name ?? `region-${number}`;
    this.federated = federated;
    this.world = network.world;
    this.network = network;
    this.scenario = scenario;
    this.history = new History(this.world, !scenario.isFailover, federated);
    this.servers = this.#hosts("server", `127.${number}.0`, scenario.servers).map((host) => new Server(this, host));
    this.nodes = this.#hosts("node", `127.${number}.1`, scenario.nodes).map(
      (host, at) => new NodeMachine(this, host, at === 1 ? "hdd" : "ssd"),
    );
    this.heartbeats = scenario.isFailover || federated ? defaultHeartbeats : shortHeartbeats;
    this.settings = {
      server: {
        ...this.heartbeats,
        bootstrap_expect: scenario.servers,
        retry_join: [...this.servers.map(({ host }) => host.ip), ...(federated ? [federated.joins] : [])],
        ...(federated && { authoritative_region: federated.authority }),
      },
      autopilot: { server_stabilization_time: 1000 },
    };
  }

  /** The server that leads in the highest term. */
  get leader(): Server | undefined {
    const leaders = this.servers.filter((server) => server.process?.consensus.leadership.isLeader);
    return leaders.sort((left, right) => termOf(right) - termOf(left))[0];
  }

  /** The only server that ever loses data. A majority therefore always keeps all data. */
  get fragile(): Server {
    return this.servers[0] as Server;
  }

  get isFounded(): boolean {
    return this.history.store.lastIndex > 0;
  }

  get machines(): readonly (Server | NodeMachine)[] {
    return [...this.servers, ...this.nodes];
  }

  has(condition: Condition): boolean {
    return this.scenario.conditions.includes(condition);
  }

  /** Starts the agents that are not running. */
  start(): void {
    for (const machine of this.machines) this.world.after(machine.host.random.below(200), () => machine.start());
  }

  #hosts(role: string, subnet: string, length: number): Host[] {
    return Array.from({ length }, (_, at) => {
      const name = `${this.federated ? `${this.name}-` : ""}${role}-${at + 1}`;
      const host = new Host(this.world, name, `${subnet}.${at + 1}`, this.scenario.conditions, this.federated?.life);
      this.network.add(host);
      return host;
    });
  }
}

function termOf(server: Server): number {
  return server.process?.consensus.status().term ?? 0;
}
