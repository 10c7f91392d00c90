import { ok, ownMember } from "#core/base";
import { knownEntryTypes } from "#core/fsm";
import { isReachable } from "#core/gossip";
import { ServerClocks, type ServerReport } from "#core/membership";
import type { Configuration } from "#core/raft";
import { rpcAddressOf } from "./gossip-pool.ts";
import type { MembershipPorts } from "./ports.ts";

/** The maximum number of servers that one server asks for their reports. */
export const POLLED_SERVERS_MAX = 128;

/** Asks the other servers about themselves, and answers their questions about this one. */
export class Reports {
  /** The id of the cluster that this server is trying to found right now, or an empty string. */
  attempt = "";
  isLeaving = false;
  readonly clocks: ServerClocks;
  readonly #ports: MembershipPorts;
  #others: readonly ServerReport[] = [];
  #silent = new Set<string>();

  constructor(ports: MembershipPorts) {
    this.#ports = ports;
    this.clocks = new ServerClocks(ports.clock);
    ports.peers.answer("report", () => ok(this.own));
  }

  get clusterId(): string {
    const { file, consensus, options } = this.#ports;
    return file.record.clusterId ?? (consensus.configuration.members.length > 0 ? options.ownClusterId : "");
  }

  /** A server can have a state without a cluster only if it has been restored from a backup. */
  get backup(): string | undefined {
    const { store } = this.#ports.consensus;
    return this.clusterId === "" && store.lastIndex > 0 ? `${store.regionId}/${store.lastIndex}` : undefined;
  }

  get own(): ServerReport {
    const { id, name, bootstrapExpect, isNonVoter, hasAccessControl } = this.#ports.options;
    const { lastIndex, lastTerm, mustReach } = this.#ports.consensus.status();
    const { clusterId, attempt, backup, isLeaving } = this;
    const isDiskFull = this.#ports.isDiskFull();
    const entryTypesOfMembers = this.#entryTypesOfMembers();
    const log = { lastIndex, lastTerm, mustReach, isDiskFull, entryTypes: knownEntryTypes, entryTypesOfMembers };
    const { address } = this.#ports.peers;
    const wishes = { bootstrapExpect, isNonVoter, hasAccessControl, isLeaving };
    return { id, name, address, clusterId, attempt, backup, nowMs: this.#ports.clock.nowMs(), ...wishes, ...log };
  }

  /** The answers of the latest round. */
  get others(): readonly ServerReport[] {
    return this.#others;
  }

  /** The reports of this server and of the others in its cluster. */
  get ofCluster(): ServerReport[] {
    const { own } = this;
    return [own, ...this.#others.filter(({ clusterId }) => clusterId === own.clusterId)];
  }

  isOfOtherCluster(address: string): boolean {
    return this.#others.some((each) => each.address === address && ![this.clusterId, ""].includes(each.clusterId));
  }

  /** Whether every server has answered in the latest round. */
  get isComplete(): boolean {
    return this.#silent.size === 0;
  }

  /** Returns the Raft configuration with the addresses that the servers have now. */
  servers(): Configuration["members"] {
    const { consensus, peers } = this.#ports;
    const { members } = consensus.configuration;
    return members.map((member) => ({ ...member, address: peers.addressOf(member.id) ?? member.address }));
  }

  /** Returns the RPC addresses of the other servers that Raft or gossip knows. */
  addresses(): string[] {
    const { pool, peers } = this.#ports;
    const configured = this.servers().map(({ address }) => address);
    const all = new Set([...configured, ...pool.members.filter(isReachable).map(rpcAddressOf)]);
    all.delete(peers.address);
    return [...all].slice(0, POLLED_SERVERS_MAX);
  }

  async refresh(): Promise<void> {
    const { peers, logger, clock } = this.#ports;
    const silent = new Set<string>();
    const ask = async (address: string): Promise<ServerReport[]> => {
      const askedMs = clock.monotonicMs();
      const answer = await peers.call(address, "report", {});
      if (answer.ok) {
        this.clocks.note(answer.value, askedMs);
        return [answer.value];
      }
      if (!this.#silent.has(address)) logger.log("warn", answer.failure.message);
      silent.add(address);
      return [];
    };
    this.#others = (await Promise.all(this.addresses().map(ask))).flat();
    this.#silent = silent;
    this.clocks.keepOnly(this.#others);
  }

  /**
   * Returns the types of entries that all servers can apply. For a server that is down, its last answer is used. A
   * server that has never answered anyone is ignored, because a new region could otherwise not write at all.
   */
  commonEntryTypes(): number[] {
    const known = Object.values(this.#entryTypesOfMembers());
    return knownEntryTypes.filter((type) => known.every((types) => types.includes(type)));
  }

  /** Stores the entry types that each member knows, so that they are available while that member is down. */
  rememberEntryTypes(): void {
    if (this.servers().length > 0) this.#ports.file.remember({ entryTypes: this.#entryTypesOfMembers() });
  }

  #entryTypesOfMembers(): ServerReport["entryTypesOfMembers"] {
    // An empty cluster id counts too, because a member may have given its last answer before it joined the cluster.
    const clusterIds = [this.clusterId, ""];
    const reports = this.#others.filter(({ clusterId }) => clusterIds.includes(clusterId));
    const others = this.servers().filter(({ id }) => id !== this.#ports.options.id);
    return Object.fromEntries(
      others.flatMap(({ id }) => {
        const types =
          reports.find((report) => report.id === id)?.entryTypes ??
          ownMember(this.#ports.file.record.entryTypes ?? {}, id) ??
          entryTypesFromOthers(id, reports);
        return types ? [[id, types] as const] : [];
      }),
    );
  }
}

/**
 * Returns the entry types that other servers remember for a server that has never answered this one. If they disagree,
 * only the types that all of them list are returned.
 */
function entryTypesFromOthers(id: string, reports: readonly ServerReport[]): readonly number[] | undefined {
  const [first, ...rest] = reports.flatMap(({ entryTypesOfMembers }) => {
    const types = ownMember(entryTypesOfMembers, id);
    return types ? [types] : [];
  });
  return first?.filter((type) => rest.every((types) => types.includes(type)));
}
