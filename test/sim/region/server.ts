import type { Duplex } from "node:stream";
import {
  clusterSettings,
  createUserServices,
  type FederationPart,
  openFederation,
  openRollouts,
  openScheduling,
  openSharedRules,
  type RolloutsPart,
  type SchedulingPart,
  type UserServices,
} from "#cli/agent";
import { type Buggify, err, type Failure, ok, orThrow } from "#core/base";
import { persist } from "#core/fsm";
import { defaultLimits, Raft, timingOf } from "#core/raft";
import type { SharedRules } from "#federation/replication";
import { Consensus, Replication, restoreNewest } from "#server/consensus";
import { acceptRelays, NodeGate } from "#server/forwarding";
import { GossipPool, Membership, openPools } from "#server/membership";
import { RaftTransport } from "#server/peers";
import { NodeStreams } from "#server/rpc";
import { buggifyOf } from "../buggify.ts";
import { DiskFault } from "../disk.ts";
import { ByteLog } from "../raft/byte-log.ts";
import { Violation } from "../raft/ledger.ts";
import { ModelLog } from "../raft/node-log.ts";
import { CheckedMachine } from "./history.ts";
import type { Agent, Host } from "./host.ts";
import { LeaseWatch } from "./leases.ts";
import type { Surroundings } from "./surroundings.ts";
import { GOSSIP_PORT, gossipPortOf, RPC_PORT, SimulatedPeers } from "./sockets.ts";
import { LogThread, SnapshotFiles, Storage } from "./storage.ts";

const RESTART_MS = 1000;
/** With these limits, a server needs a snapshot even after a short absence, and a snapshot takes several messages. */
const smallLimits = {
  trailingEntries: 4,
  snapshotChunkBytes: 4096,
  appendBytesMax: 4096,
  appliedBytesMax: 8192,
  heldBytesMax: 32_768,
};
const notSimulated = err("not_built", "the simulator has no keys");
const cipher = { encrypt: () => Promise.resolve(notSimulated), decrypt: () => Promise.resolve(notSimulated) };

interface ServerSurroundings extends Surroundings {
  readonly requests: { serve(server: ServerProcess, relay: Duplex): void };
}

/** A machine with a data directory that outlives the server processes that run on it. */
export class Server {
  readonly region: ServerSurroundings;
  readonly host: Host;
  readonly buggify: Buggify;
  storage: Storage;
  process: ServerProcess | undefined;
  isKeptDown = false;

  constructor(region: ServerSurroundings, host: Host) {
    this.region = region;
    this.host = host;
    this.buggify = buggifyOf(host.random.below(2 ** 24), region.has("rare-paths"), new Map());
    this.storage = this.emptyStorage();
  }

  get address(): string {
    return `${this.host.ip}:${RPC_PORT}`;
  }

  get realLog(): ByteLog | undefined {
    return this.storage.log instanceof ByteLog ? this.storage.log : undefined;
  }

  emptyStorage(): Storage {
    const isReal = this.region.has("real-log");
    return new Storage(this.host, isReal ? new ByteLog(this.host.name, this.buggify, () => {}) : new ModelLog());
  }

  start(): void {
    if (this.process || this.isKeptDown) return;
    this.region.world.note(this.host.name, "starts");
    try {
      this.process = new ServerProcess(this, this.host.startAgent());
    } catch (error) {
      if (!(error instanceof DiskFault)) throw error;
      this.crash(RESTART_MS, true);
    }
    this.process?.start();
  }

  crash(downMs: number, keepsPower: boolean): boolean {
    const { agent, world, name, random } = this.host;
    if (!agent) return false;
    world.note(name, keepsPower ? "ends" : "loses power");
    this.host.agent = this.process = undefined;
    this.host.hasPower = keepsPower;
    if (keepsPower) this.region.network.reset(agent);
    this.storage.log.crash(random);
    world.after(downMs, () => this.start());
    return true;
  }
}

/** The real parts of a server, connected as `cli/agent` connects them. */
export class ServerProcess {
  readonly agent: Agent;
  readonly consensus: Consensus;
  readonly membership: Membership;
  readonly scheduling: SchedulingPart;
  readonly federation: FederationPart;
  readonly services: UserServices;
  readonly gate: NodeGate;
  /** The parts that work across regions. To save time, a simulation of a single region omits them and the WAN pool. */
  readonly amongRegions: (RolloutsPart & { readonly sharedRules: SharedRules }) | undefined;
  readonly #server: Server;
  readonly #peers: SimulatedPeers;
  readonly #transport: RaftTransport;

  constructor(server: Server, agent: Agent) {
    const { region, storage, address } = server;
    const { settings } = region;
    const identity = { serverId: storage.serverId, clusterId: storage.serverId, incarnation: ++storage.incarnation };
    this.agent = agent;
    this.#server = server;
    const peers = (this.#peers = new SimulatedPeers(region.network, agent, {
      id: storage.serverId,
      address,
      region: region.name,
    }));
    const consensus = (this.consensus = this.#recover());
    const membership = (this.membership = this.#openMembership());
    this.#transport = new RaftTransport({
      peers,
      timers: agent,
      incarnation: identity.incarnation,
      clusterId: () => membership.clusterId,
      addressOf: (id) => membership.addressOf(id),
      receive: (message) => consensus.receive(message),
      disconnected: (id) => consensus.disconnected(id),
    });
    region.history.follow(server.host.name, consensus);
    const leases = new LeaseWatch(region, agent, consensus);
    this.scheduling = openScheduling(settings, consensus, { peers, membership, identity }, this.#ports);
    leases.follow(this.scheduling);
    const { route } = this.scheduling;
    this.federation = openFederation(region.name, { consensus, peers, membership, route }, agent.ports);
    const parts = { consensus, disk: { refusal: undefined }, nodeEvaluations: this.scheduling.evaluationsOfNode };
    this.services = createUserServices({ settings, region: region.name, maxSourceBytes: 0 }, agent.ports, parts);
    this.gate = this.#openGate();
    const all = { ...parts, ...this.federation, jobs: this.services.jobs, cipher };
    this.amongRegions = region.federated && {
      sharedRules: openSharedRules(settings, all, agent.ports),
      ...openRollouts(settings, all, agent.ports),
    };
  }

  start(): void {
    this.consensus.start();
    void this.membership.start().then(orThrow);
  }

  close(): Promise<void> {
    this.scheduling.leader.lead(false);
    this.amongRegions?.sharedRules.lead(false);
    this.amongRegions?.rollouts.lead(false);
    this.membership.close();
    return this.consensus.stop();
  }

  get #ports() {
    const stop = ({ message }: Failure): never => {
      throw new Violation("no needless stop", `${this.agent.host.name} stops: ${message}`);
    };
    return { ...this.agent.ports, stop };
  }

  #recover(): Consensus {
    const { storage, region, buggify, host } = this.#server;
    const snapshots = new SnapshotFiles(storage, this.agent);
    const { store, snapshot } = restoreNewest(snapshots, this.agent);
    const options = {
      id: storage.serverId,
      timing: timingOf(region.scenario.raftMultiplier),
      random: host.random,
      buggify,
    };
    const raft = new Raft({ ...options, ...defaultLimits, ...smallLimits }, storage.log.recover(snapshot));
    const state = new CheckedMachine(store, host.name, region.history);
    const log = new LogThread(storage, this.agent, {
      durable: ({ epoch, index, term }) => this.consensus.durable(epoch, index, term),
      failed: () => this.#server.crash(RESTART_MS, true),
    });
    const replication = new Replication({
      send: (message) => this.#transport.send(message),
      folder: snapshots,
      replaceStore: (next) => state.replace(next),
      logger: this.agent,
    });
    return new Consensus(
      raft,
      state,
      { ...this.#ports, log, snapshots, replication, freeze: persist },
      region.scenario,
    );
  }

  #openMembership(): Membership {
    const { storage, region, host } = this.#server;
    const [id, name] = [storage.serverId, `${host.name}.${region.name}`];
    const tags = { id, rpc_addr: host.ip, port: String(RPC_PORT) };
    const own = { name, address: `${host.ip}:${GOSSIP_PORT}`, tags, label: region.name, keys: [] };
    const ports = { ...this.#ports, sockets: gossipPortOf(region.network, this.agent), file: storage };
    const inRegion = { region: region.name, tags: { ...tags, region: region.name }, hasAccessControl: false };
    return new Membership({
      ...this.#ports,
      options: {
        ...clusterSettings(region.settings),
        id,
        name,
        ownClusterId: id,
        bind: { host: host.ip, port: GOSSIP_PORT },
      },
      consensus: this.consensus,
      peers: this.#peers,
      ...(region.federated ? openPools({ ...own, ...inRegion }, ports) : { pool: new GossipPool(own, ports) }),
      file: storage,
      isDiskFull: () => storage.isFull,
      gossipKeys: { list: () => notSimulated, change: () => notSimulated },
    });
  }

  #openGate(): NodeGate {
    const { region } = this.#server;
    const streams = new NodeStreams({
      ...this.agent.ports,
      nodes: this.scheduling.nodes,
      identities: { admit: () => ok(undefined), sign: () => Promise.resolve(notSimulated) },
      servers: () => this.membership.servers().map(({ address }) => address),
      region: region.name,
    });
    const handlers: ConstructorParameters<typeof NodeGate>[1] = {
      nodeStream: (stream) => streams.accept(stream),
      heartbeats: (stream) => streams.acceptHeartbeats(stream),
      nodeCall: (stream) => streams.acceptCall(stream),
      disk: (stream) => stream.refuse("simulated nodes have no disks"),
    };
    // Simulated regions have few nodes. With this limit, heartbeats travel both in bundles and on their own.
    const gate = new NodeGate(this.scheduling.route, handlers, 2);
    acceptRelays(
      this.#peers,
      () => this.consensus.leadership.isEstablished,
      (kind, stream) => (kind === "http" ? region.requests.serve(this, stream) : gate.serve(kind, stream)),
    );
    return gate;
  }
}
