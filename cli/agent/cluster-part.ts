import { join } from "node:path";
import { err, ok, product, type Result } from "#core/base";
import type { Message } from "#core/raft";
import { GossipKeys } from "#server/keyring";
import { checkNoTwin, ClusterFile, Membership, openPools } from "#server/membership";
import { Peers, RaftTransport, splitAddress } from "#server/peers";
import { revision } from "#cli/platform";
import { expandAddress } from "./auto-join.ts";
import { advertised, clusterSettings } from "./cluster-settings.ts";
import { type ConsensusPart, openConsensus } from "./consensus-part.ts";
import type { DataDirectory, ServerIdentity } from "./data-directory.ts";
import type { Machine } from "./machine.ts";
import type { AgentOptions } from "./options.ts";
import { checkLoneLog, renewIfLogIsGone } from "./raft-recovery.ts";

/** Consensus, and its connections to the other servers. */
export interface ClusterPart extends ConsensusPart {
  readonly identity: ServerIdentity;
  readonly peers: Peers;
  readonly membership: Membership;
  readonly gossipKeys: GossipKeys;
}

interface Stored {
  readonly identity: ServerIdentity;
  readonly file: ClusterFile;
  readonly gossipKeys: GossipKeys;
  readonly acceptsPeers: boolean;
}

export async function openCluster(
  options: AgentOptions,
  directory: DataDirectory,
  known: ServerIdentity,
  machine: Machine,
): Promise<Result<ClusterPart>> {
  const stored = openStored(options, directory, known, machine);
  if (!stored.ok) return stored;
  const { identity, file, gossipKeys, acceptsPeers } = stored.value;
  const { timers } = machine;
  const address = advertised(options.settings.advertise?.rpc, options.rpcAddress, options.ports.rpc, acceptsPeers);
  const own = { id: identity.serverId, address, region: options.region };
  const clusterId = (): string => membership.clusterId;
  const { hasAccessControl } = clusterSettings(options.settings);
  const peerPorts = {
    clusterId,
    acceptsPeers,
    hasAccessControl,
    keys: () => gossipKeys.keys,
    timers,
    tls: machine.rpcTls,
  };
  const peers = new Peers({ ...peerPorts, identity: own });
  const send = (message: Message): void => transport.send(message);
  const opened = await openConsensus({ options, directory, identity, file, address, send }, machine);
  if (!opened.ok) return opened;
  const { consensus, disk } = opened.value;
  const membership = membershipOf(options, stored.value, { consensus, peers, disk }, machine);
  const transport: RaftTransport = new RaftTransport({
    peers,
    timers,
    incarnation: identity.incarnation,
    clusterId,
    addressOf: (id) => membership.addressOf(id),
    receive: (message) => consensus.receive(message),
    disconnected: (id) => consensus.disconnected(id),
  });
  // Before this server starts, it checks that no other running server has its id.
  const visitor = new Peers({ ...peerPorts, identity: { ...own, id: "" } });
  const { members } = consensus.status().configuration;
  const unique = await checkNoTwin({ ...own, clusterId: clusterId() }, members, visitor);
  visitor.close();
  if (unique.ok) return ok({ ...opened.value, identity, peers, membership, gossipKeys });
  await opened.value.log.close();
  return unique;
}

function openStored(
  { settings }: AgentOptions,
  directory: DataDirectory,
  known: ServerIdentity,
  machine: Machine,
): Result<Stored> {
  const gossipKeys = GossipKeys.open(directory.gossipKeys, settings.server?.encrypt);
  if (!gossipKeys.ok) return gossipKeys;
  const file = ClusterFile.open(join(directory.root, "server", "cluster.json"), machine.stop);
  if (!file.ok) return file;
  const isShared = file.value.record.clusterId !== undefined;
  const acceptsPeers = isShared || clusterSettings(settings).acceptsPeers;
  if (acceptsPeers && gossipKeys.value.keys.length === 0) {
    const hint = "set server.encrypt on all servers to the key from `drover operator gossip keyring generate`";
    const danger = settings.tls?.rpc
      ? "without server.encrypt, whoever reaches the gossip port can read and falsify the list of members"
      : "without server.encrypt or TLS, whoever reaches this server can join it and read the whole state";
    if (settings.acl?.enabled && !settings.tls?.rpc)
      return err("invalid", `access control is on, but ${danger}`, { field: "server.encrypt", hint });
    machine.logger.log("warn", danger, { hint });
  }
  const identity = isShared ? renewIfLogIsGone(directory, known, machine) : checkLoneLog(directory, known, machine);
  if (!identity.ok) return identity;
  return ok({ identity: identity.value, file: file.value, gossipKeys: gossipKeys.value, acceptsPeers });
}

function membershipOf(
  options: AgentOptions,
  { identity: { serverId: id, clusterId: ownClusterId }, file, gossipKeys, acceptsPeers }: Stored,
  { consensus, peers, disk }: Pick<ClusterPart, "consensus" | "peers" | "disk">,
  machine: Machine,
): Membership {
  const { settings, nodeName, region } = options;
  const ports = { ...machine, logger: machine.logger.child("cluster"), expandAddress };
  const name = `${nodeName}.${region}`;
  const bind = { host: settings.addresses?.serf ?? options.bindAddress, port: options.ports.serf };
  const address = advertised(settings.advertise?.serf, bind.host, bind.port, acceptsPeers);
  const tags = tagsOf(options, id, peers.address);
  const own = { ...clusterSettings(settings), id, name, ownClusterId, acceptsPeers, bind };
  const { hasAccessControl } = own;
  const pools = openPools({ name, address, tags, region, hasAccessControl, keys: gossipKeys.keys }, { ...ports, file });
  const isDiskFull = (): boolean => disk.refusal !== undefined;
  return new Membership({ ...ports, ...pools, options: own, consensus, peers, file, gossipKeys, isDiskFull });
}

/** Returns this server's gossip tags. Most have the same names as in Nomad, because external tools read them. */
function tagsOf({ settings, datacenter, region }: AgentOptions, id: string, address: string): Record<string, string> {
  const { bootstrapExpect, isNonVoter } = clusterSettings(settings);
  const { host, port } = splitAddress(address);
  return {
    ...(bootstrapExpect === 1 && { bootstrap: "1" }),
    build: product.compatibleVersion,
    dc: datacenter,
    drover_version: product.version,
    ...(bootstrapExpect > 0 && { expect: String(bootstrapExpect) }),
    id,
    ...(isNonVoter && { nonvoter: "1" }),
    port: String(port),
    raft_vsn: "3",
    region,
    revision: revision(),
    role: product.compatibleName,
    rpc_addr: host,
    vsn: "1",
  };
}
