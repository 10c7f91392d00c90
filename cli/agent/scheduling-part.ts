import { ok } from "#core/base";
import type { Evaluation } from "#core/model";
import { type Store, Watches } from "#core/store";
import type { Consensus } from "#server/consensus";
import type { LeaderRoute } from "#server/forwarding";
import { type NodeChange, nodeEvaluations } from "#server/leader";
import { Nodes } from "#server/nodes";
import { MeasuredNodes } from "#server/telemetry";
import type { ClusterPart } from "./cluster-part.ts";
import { LeaderPart } from "./leader-part.ts";
import type { AgentOptions } from "./options.ts";
import { openRoute } from "./route-part.ts";

export interface SchedulingPart {
  readonly leader: LeaderPart;
  readonly route: LeaderRoute;
  readonly nodes: Nodes;
  readonly watches: Watches;
  readonly evaluationsOfNode: (nodeId: string) => Evaluation[];
}

/** Connects the leader's duties and the nodes with consensus. The simulator runs this too, so it must do no input or output. */
export function openScheduling(
  settings: AgentOptions["settings"],
  consensus: Consensus,
  cluster: Pick<ClusterPart, "peers" | "membership" | "identity">,
  machine: ConstructorParameters<typeof LeaderPart>[2] & Parameters<typeof openRoute>[2],
): SchedulingPart {
  const { clock, timers, random, afterInput, telemetry } = machine;
  const store = (): Store => consensus.store;
  const propose: Consensus["propose"] = (command, requestId) => consensus.propose(command, requestId);
  const watches = new Watches();
  const endUnderway = (allocId: string): Promise<unknown> | undefined => nodes.endUnderway(allocId);
  const leader = new LeaderPart(settings, consensus, { ...machine, endUnderway });
  const route = openRoute(consensus, cluster, machine);
  const evaluationsOfNode = (nodeId: string, change?: NodeChange): Evaluation[] =>
    nodeEvaluations(consensus.store, nodeId, { clock, random }, change);
  const nodesPorts: ConstructorParameters<typeof Nodes>[0] = {
    store,
    propose,
    clock,
    random,
    heard: (nodeId) => leader.heard(nodeId),
    nodeEvaluations: evaluationsOfNode,
    after: (delayMs, run) => void timers.after(delayMs, run),
    afterInput,
    backlog: () => leader.backlog,
    isLeading: () => consensus.leadership.isEstablished,
    current: () => (route.isAlone ? consensus.current().then(ok) : route.confirm()),
  };
  const nodes = telemetry ? new MeasuredNodes(nodesPorts, telemetry, leader.traceLinks) : new Nodes(nodesPorts);
  consensus.onApplied((changes) => {
    leader.changed(changes);
    watches.notify(changes, consensus.store);
    nodes.changed(changes);
  });
  consensus.onRestored(() => {
    leader.loaded();
    watches.notifyAll();
  });
  consensus.onLeadership(({ isEstablished }) => leader.lead(isEstablished, cluster.membership.leaderClockOriginMs));
  return { leader, route, nodes, watches, evaluationsOfNode };
}
