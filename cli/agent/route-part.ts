import type { Clock, Timers } from "#core/base";
import type { Consensus } from "#server/consensus";
import { LeaderRoute, openRelay } from "#server/forwarding";
import type { ClusterPart } from "./cluster-part.ts";

export function openRoute(
  consensus: Consensus,
  { peers, membership, identity }: Pick<ClusterPart, "peers" | "membership" | "identity">,
  { clock, timers }: { readonly clock: Clock; readonly timers: Timers },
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
  });
  consensus.onLeadership(() => route.leadershipChanged());
  consensus.onRestored(() => route.stateReplaced());
  return route;
}
