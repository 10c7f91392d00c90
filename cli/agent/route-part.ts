import type { Consensus } from "#server/consensus";
import { LeaderRoute, type LeaderRoutePorts, openRelay } from "#server/forwarding";
import type { ClusterPart } from "./cluster-part.ts";

export function openRoute(
  consensus: Consensus,
  { peers, membership, identity }: Pick<ClusterPart, "peers" | "membership" | "identity">,
  { clock, timers, endOfTurn }: Pick<LeaderRoutePorts, "clock" | "timers" | "endOfTurn">,
): LeaderRoute {
  const route = new LeaderRoute({
    isAlone() {
      const { members } = consensus.configuration;
      return members.length === 1 && members[0]?.id === identity.serverId;
    },
    isLeading: () => consensus.leadership.isEstablished,
    otherLeader: () => (consensus.leadership.isLeader ? undefined : membership.leaderAddress()),
    readIndex: () => consensus.readIndex(),
    openRelay: (address, kind, callerAddress) => openRelay(peers, address, kind, callerAddress),
    clock,
    timers,
    endOfTurn,
  });
  consensus.onLeadership(() => route.leadershipChanged());
  consensus.onRestored(() => route.stateReplaced());
  return route;
}
