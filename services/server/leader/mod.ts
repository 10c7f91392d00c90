/**
 * The duties of an established leader: it hands evaluations to workers, unblocks evaluations when capacity becomes
 * free, watches the heartbeats of nodes, and removes garbage. When a server becomes the leader, it rebuilds its queues
 * and timers from the store; when it loses the leadership, it discards them.
 */
export { proposeWith } from "./evaluation-writes.ts";
export { defaultGarbageRules, Leader, type LeaderOptions } from "./leader.ts";
export { type NodeChange, nodeEvaluations } from "./node-evaluations.ts";
