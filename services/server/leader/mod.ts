/**
 * The duties of an established leader: it hands evaluations to workers, unblocks evaluations when capacity becomes
 * free, watches the heartbeats of nodes, and removes garbage. When a server becomes the leader, it rebuilds its queues
 * and timers from the store; when it loses the leadership, it discards them.
 */
export { defaultGarbageRules, forcedGarbageRules } from "./collect-garbage.ts";
export type { LeaderOptions } from "./duties.ts";
export { proposeWith } from "./evaluation-writes.ts";
export { Leader } from "./leader.ts";
export { describeStall } from "./log-stall.ts";
export { type NodeChange, nodeEvaluations } from "./node-evaluations.ts";
export { SilenceWitness } from "./silence-witness.ts";
