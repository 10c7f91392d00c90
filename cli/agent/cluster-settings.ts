import { networkInterfaces } from "node:os";
import { err, type Result } from "#core/base";
import type { AgentSettings } from "#core/config";
import type { AutopilotConfiguration } from "#core/model";
import type { MembershipOptions } from "#server/membership";
import { joinAddress, splitAddress } from "#server/peers";

const EXPECTED_SERVERS_MAX = 9;
const NS_PER_MS = 1_000_000;

type ClusterSettings = Omit<MembershipOptions, "id" | "name" | "ownClusterId" | "bind">;

export function clusterSettings(settings: AgentSettings): ClusterSettings {
  const { server = {} } = settings;
  const startJoin = [...(server.start_join ?? []), ...(server.server_join?.start_join ?? [])];
  const retryJoin = [...(server.retry_join ?? []), ...(server.server_join?.retry_join ?? [])];
  const joins = startJoin.length + retryJoin.length > 0;
  const isNonVoter = server.non_voting_server ?? false;
  // A server that is told to join others must not found a cluster of its own first.
  const bootstrapExpect = isNonVoter ? 0 : (server.bootstrap_expect ?? (joins ? 0 : 1));
  return {
    acceptsPeers: bootstrapExpect !== 1 || joins || Boolean(server.encrypt),
    bootstrapExpect,
    isNonVoter,
    hasAccessControl: settings.acl?.enabled ?? false,
    // A server with addresses to join first asks those servers whether the cluster already exists.
    foundsAlone: bootstrapExpect === 1 && !joins,
    startJoin,
    retryJoin,
    retriesMax: server.retry_max ?? server.server_join?.retry_max ?? 0,
    retryIntervalMs: (server.server_join?.retry_interval ?? server.retry_interval) || undefined,
    rejoinsAfterLeave: server.rejoin_after_leave ?? false,
    autopilot: autopilotDefaults(settings),
  };
}

function autopilotDefaults({ autopilot = {} }: AgentSettings): AutopilotConfiguration {
  return {
    cleanupDeadServers: autopilot.cleanup_dead_servers ?? true,
    lastContactThresholdNs: (autopilot.last_contact_threshold ?? 200) * NS_PER_MS,
    maxTrailingLogs: autopilot.max_trailing_logs ?? 250,
    minQuorum: autopilot.min_quorum ?? 0,
    serverStabilizationTimeNs: (autopilot.server_stabilization_time ?? 10_000) * NS_PER_MS,
    createIndex: 1,
    modifyIndex: 1,
  };
}

export function refuseClusterSettings(settings: AgentSettings): Result<never> | undefined {
  const { bootstrapExpect } = clusterSettings(settings);
  if (bootstrapExpect < 0 || bootstrapExpect > EXPECTED_SERVERS_MAX)
    return err("invalid", `server.bootstrap_expect is ${bootstrapExpect}, but must be 0 to ${EXPECTED_SERVERS_MAX}`, {
      field: "server.bootstrap_expect",
      hint: "three servers survive one failure, and five survive two",
    });
  return undefined;
}

/**
 * Returns the address to advertise for a port. A server that listens on all interfaces advertises one of the machine's
 * addresses, or the loopback address if it has no peers.
 */
export function advertised(configured: string | undefined, bound: string, port: number, hasPeers: boolean): string {
  const chosen = splitAddress(configured || bound, port);
  if (!["0.0.0.0", "::", ""].includes(chosen.host)) return joinAddress(chosen.host, chosen.port);
  const candidates = hasPeers ? Object.values(networkInterfaces()).flatMap((each) => each ?? []) : [];
  const own = candidates.filter(({ internal, family }) => !internal && family === "IPv4").map(({ address }) => address);
  return joinAddress(own.find(isPrivate) ?? own[0] ?? "127.0.0.1", chosen.port);
}

function isPrivate(address: string): boolean {
  return /^(10|192\.168|172\.(1[6-9]|2\d|3[01]))\./.test(address);
}
