import type { AutopilotConfiguration } from "#core/model";
import type { MembershipChange } from "#core/raft";
import type { ServerReport } from "./report.ts";

/**
 * The minimum number of voters that must remain when a failed voter is removed. Going from three to two gains nothing:
 * the quorum would still be two, and the failed server could no longer help by coming back.
 */
const VOTERS_KEPT = 3;
/** A server that has answered the leader within this time is removed only if it asks to leave. */
const SILENCE_MS = 2000;
/**
 * A server that gossip does not know counts as dead after this much silence. The time is long because gossip needs a
 * while to find the other servers after a restart.
 */
const UNKNOWN_SILENCE_MS = 60_000;
const NS_PER_MS = 1_000_000;

/** The facts that the leader knows about one server of the Raft configuration. */
export interface Observation {
  readonly id: string;
  /** The address in the Raft configuration. */
  readonly address: string;
  readonly isVoter: boolean;
  readonly isLeader: boolean;
  readonly gossip: "alive" | "failed" | "left" | "none";
  /** Whether a server with another id now answers at this address. */
  readonly isReplaced: boolean;
  /** The report is missing if the server did not answer the latest request for it. */
  readonly report: ServerReport | undefined;
  readonly lastContactMs: number;
  /** The number of committed entries that the server has not confirmed. */
  readonly trailingEntries: number;
}

interface ServerHealth extends Observation {
  readonly isHealthy: boolean;
  /** The time since `isHealthy` last changed. */
  readonly stableForMs: number;
}

export interface ClusterHealth {
  readonly isHealthy: boolean;
  readonly failureTolerance: number;
  readonly servers: readonly ServerHealth[];
}

/** Tracks the health of the servers during one leader's term, and decides which to add, promote or remove. */
export class Autopilot {
  #changes = new Map<string, { readonly isHealthy: boolean; readonly atMs: number }>();

  observe(observations: readonly Observation[], rules: AutopilotConfiguration, nowMs: number): ClusterHealth {
    const earlier = this.#changes;
    this.#changes = new Map();
    const servers = observations.map((server) => {
      const isHealthy = meetsRules(server, rules);
      const known = earlier.get(server.id);
      const atMs = known?.isHealthy === isHealthy ? known.atMs : nowMs;
      this.#changes.set(server.id, { isHealthy, atMs });
      return { ...server, isHealthy, stableForMs: nowMs - atMs };
    });
    const voters = servers.filter(({ isVoter }) => isVoter);
    const spare = voters.filter(({ isHealthy }) => isHealthy).length - (Math.floor(voters.length / 2) + 1);
    return { isHealthy: servers.every(({ isHealthy }) => isHealthy), failureTolerance: Math.max(0, spare), servers };
  }

  /** Returns at most one change, because Raft allows only one at a time. */
  nextChange(
    { servers }: ClusterHealth,
    newcomers: readonly ServerReport[],
    rules: AutopilotConfiguration,
  ): MembershipChange | undefined {
    const gone = servers.find((server) => mayRemove(server, servers, rules));
    if (gone) return { type: "remove", server: gone.id };
    for (const { id, isVoter, address, report } of servers)
      if (report && report.address !== address)
        return { type: isVoter ? "add-voter" : "add-nonvoter", server: id, address: report.address };
    const stable = servers.find((server) => mayPromote(server, rules) && !hasVotingPredecessor(server, servers));
    if (stable) return { type: "promote", server: stable.id };
    const newcomer = newcomers.find(({ isLeaving }) => !isLeaving);
    return newcomer && { type: "add-nonvoter", server: newcomer.id, address: newcomer.address };
  }
}

/** Returns the id of the server that should take over from a leader whose disk is full. */
export function chooseSuccessor({ servers }: ClusterHealth): string | undefined {
  if (!servers.some(({ isLeader, report }) => isLeader && report?.isDiskFull)) return undefined;
  return servers.find(({ isVoter, isHealthy, report }) => isVoter && isHealthy && !report?.isDiskFull)?.id;
}

function meetsRules({ report, lastContactMs, trailingEntries }: Observation, rules: AutopilotConfiguration): boolean {
  if (!report || report.mustReach > 0 || report.lastIndex === 0) return false;
  return lastContactMs * NS_PER_MS <= rules.lastContactThresholdNs && trailingEntries <= rules.maxTrailingLogs;
}

function mayPromote({ isVoter, isHealthy, report, stableForMs }: ServerHealth, rules: AutopilotConfiguration): boolean {
  return !isVoter && isHealthy && !report?.isNonVoter && stableForMs * NS_PER_MS >= rules.serverStabilizationTimeNs;
}

/**
 * Whether the id that a server had before it lost its disk is still a voter. That id must be removed first. With both
 * ids as voters, the loss of this one machine would cost two of four votes, and with them the quorum.
 */
function hasVotingPredecessor({ address }: Observation, servers: readonly Observation[]): boolean {
  return servers.some((other) => other.isVoter && other.isReplaced && other.address === address);
}

function mayRemove(server: Observation, servers: readonly Observation[], rules: AutopilotConfiguration): boolean {
  const remaining = servers.filter((other) => other.isVoter && other !== server);
  const answering = remaining.filter(({ report }) => report !== undefined);
  if (answering.length * 2 <= remaining.length) return false;
  if (server.report) return server.report.isLeaving;
  if (server.lastContactMs < SILENCE_MS) return false;
  if (server.gossip === "left" || server.isReplaced) return true;
  const isDead = server.gossip === "failed" || (server.gossip === "none" && server.lastContactMs > UNKNOWN_SILENCE_MS);
  const isNeeded = server.isVoter && remaining.length < Math.max(VOTERS_KEPT, rules.minQuorum);
  return isDead && rules.cleanupDeadServers && !isNeeded;
}
