import { arch, cpus, platform, release } from "node:os";
import { product } from "#core/base";
import { type AgentSettings, shownSettings } from "#core/config";
import { isReachable, type Member } from "#core/gossip";
import { formatDuration } from "#core/values";
import type { ClientNode } from "#client/node";
import { joinAddress, splitAddress } from "#server/peers";
import { revision } from "#cli/platform";
import { clusterSettings, isAny } from "./cluster-settings.ts";
import { advertisedHttp, type AgentOptions } from "./options.ts";
import type { ServerPart } from "./server-part.ts";

const NS_PER_MS = 1_000_000;

/** The values that Nomad's API shows for these keys if they are not set. */
const unsetKeys: AgentSettings = {
  disable_anonymous_signature: false,
  disable_update_check: false,
  enable_syslog: false,
  eventlog: {},
  leave_on_interrupt: false,
  leave_on_terminate: false,
  log_file: "",
  log_include_location: false,
  log_rotate_bytes: 0,
  log_rotate_max_files: 0,
  plugin_dir: "",
  sentinel: {},
  syslog_facility: "LOCAL0",
};

export interface SelfParts {
  readonly server?: ServerPart;
  readonly client: () => ClientNode | undefined;
  /** Present only in agents without a server. */
  readonly link?: { readonly servers: readonly string[] };
}

/** Builds the bodies of `/v1/agent/self` and `/v1/agent/members`. */
export class SelfReport {
  readonly #options: AgentOptions;
  readonly #server: ServerPart | undefined;
  readonly #client: () => ClientNode | undefined;
  readonly #link: { readonly servers: readonly string[] } | undefined;

  constructor(options: AgentOptions, { server, client, link }: SelfParts) {
    this.#options = options;
    this.#server = server;
    this.#client = client;
    this.#link = link;
  }

  self(): string {
    const member = this.#member ? memberBody(this.#member) : noMember;
    return JSON.stringify({ config: this.#config(), member, stats: this.#stats() });
  }

  members(): string {
    const { nodeName, region, datacenter } = this.#options;
    return JSON.stringify({
      ServerName: nodeName,
      ServerRegion: region,
      ServerDC: datacenter,
      Members: this.#server?.membership.allMembers.map(memberBody) ?? [],
    });
  }

  get rpcAddress(): string {
    return this.#server?.peers.address ?? joinAddress(this.#host, this.#options.ports.rpc);
  }

  get #member(): Member | undefined {
    return this.#server?.membership.memberOf(this.#server.identity.serverId);
  }

  get #host(): string {
    return isAny(this.#options.rpcAddress) ? "127.0.0.1" : this.#options.rpcAddress;
  }

  /** Returns the effective configuration: the settings from the files, with flags and defaults applied. */
  #config(): Record<string, unknown> {
    const options = this.#options;
    const { settings, ports } = options;
    const { acl, addresses, client, server, ui } = settings;
    const shown = shownSettings({
      ...unsetKeys,
      ...settings,
      name: options.nodeName,
      region: options.region,
      datacenter: options.datacenter,
      data_dir: options.isDev ? "" : options.dataDir,
      bind_addr: options.bindAddress,
      log_level: options.logLevel.toUpperCase(),
      log_json: options.logJson,
      enable_debug: options.allowsDebugging,
      ports: { ...settings.ports, ...ports },
      addresses: { serf: options.bindAddress, ...addresses, http: options.httpAddress, rpc: options.rpcAddress },
      advertise: {
        http: advertisedHttp(options),
        rpc: this.rpcAddress,
        serf: this.#member?.address ?? joinAddress(this.#host, ports.serf),
      },
      acl: { enabled: false, ...acl },
      client: { ...client, enabled: options.clientEnabled },
      server: {
        ...server,
        enabled: options.serverEnabled,
        bootstrap_expect: clusterSettings(settings).bootstrapExpect,
      },
      ui: { enabled: true, ...ui },
    });
    const { log_rotate_duration: rotateMs } = settings;
    return {
      ...shown,
      ConfigPaths: options.configPaths,
      DevMode: options.isDev,
      Files: options.configFiles,
      HTTPAPIResponseHeaders: settings.http_api_response_headers ?? {},
      LogRotateDuration: rotateMs === undefined ? "" : formatDuration(Math.round(rotateMs * NS_PER_MS)),
      Version: {
        Version: product.compatibleVersion,
        Revision: revision(),
        VersionPrerelease: "",
        VersionMetadata: "",
        Drover: product.version,
      },
    };
  }

  #stats(): Record<string, Record<string, string>> {
    const runtime = {
      arch: arch(),
      cpu_count: String(cpus().length),
      goroutines: String(process.getActiveResourcesInfo().length),
      "kernel.name": platform(),
      max_procs: String(cpus().length),
      version: `node ${process.version} ${release()}`,
    };
    if (!this.#server) return { ...this.#clientStats(), runtime };
    const { leadership } = this.#server.consensus;
    const region = {
      bootstrap: String(clusterSettings(this.#options.settings).bootstrapExpect === 1),
      known_regions: String(this.#server.regions.names().length),
      leader: String(leadership.isLeader),
      leader_addr: this.#server.membership.leaderAddress() ?? "",
      server: "true",
    };
    return {
      ...this.#clientStats(),
      nomad: region,
      raft: raftStats(this.#server),
      runtime,
      serf: serfStats(this.#server),
    };
  }

  #clientStats(): Record<string, Record<string, string>> {
    const client = this.#client();
    if (!client) return {};
    const { size } = client.allocations;
    const beat = client.lastHeartbeat;
    return {
      client: {
        heartbeat_ttl: durationText(beat?.ttlMs ?? 0),
        known_servers: this.#link?.servers.join(",") ?? this.rpcAddress,
        last_heartbeat: beat ? durationText(beat.ageMs) : "never",
        node_id: client.node.id,
        num_allocations: String(size),
      },
    };
  }
}

function durationText(durationMs: number): string {
  return formatDuration(Math.round(durationMs) * NS_PER_MS);
}

function raftStats(server: ServerPart): Record<string, string> {
  const status = server.consensus.status();
  const servers = status.configuration.members.map(({ id, address }) => `${id}@${address}`);
  return {
    applied_index: String(status.appliedIndex),
    commit_index: String(status.commitIndex),
    fsm_pending: String(status.commitIndex - status.appliedIndex),
    last_contact: String(status.lastContactMs ?? "never"),
    last_log_index: String(status.lastIndex),
    last_log_term: String(status.lastTerm),
    last_snapshot_index: String(status.snapshotIndex),
    last_snapshot_term: String(status.snapshotTerm),
    latest_configuration: servers.join(","),
    latest_configuration_index: String(status.configurationIndex),
    logstore_backend: "wal",
    num_peers: String(Math.max(0, servers.length - 1)),
    protocol_version: "3",
    protocol_version_max: "3",
    protocol_version_min: "0",
    snapshot_version_max: "1",
    snapshot_version_min: "0",
    state: status.role === "leader" ? "Leader" : "Follower",
    term: String(status.term),
  };
}

/** An agent without a server does not take part in gossip, so it reports an empty member. */
const noMember = {
  Name: "",
  Addr: null,
  Port: 0,
  Tags: null,
  Status: "none",
  ProtocolMin: 0,
  ProtocolMax: 0,
  ProtocolCur: 0,
  DelegateMin: 0,
  DelegateMax: 0,
  DelegateCur: 0,
};

function memberBody(member: Member): Record<string, unknown> {
  const { host, port } = splitAddress(member.address);
  const protocol = { ProtocolMin: 1, ProtocolMax: 5, ProtocolCur: 2, DelegateMin: 2, DelegateMax: 5, DelegateCur: 4 };
  const status = isReachable(member) ? "alive" : member.state;
  return { Name: member.name, Addr: host, Port: port, Tags: member.tags, Status: status, ...protocol };
}

function serfStats({ membership: { pool } }: ServerPart): Record<string, string> {
  const count = (state: Member["state"]): number => pool.members.filter((member) => member.state === state).length;
  return {
    coordinate_resets: "0",
    encrypted: String(pool.keyRing.isEncrypting),
    event_queue: "0",
    event_time: "1",
    failed: String(count("failed")),
    health_score: String(pool.healthScore),
    intent_queue: "0",
    left: String(count("left")),
    member_time: "1",
    members: String(pool.members.length),
    query_queue: "0",
    query_time: "1",
  };
}
