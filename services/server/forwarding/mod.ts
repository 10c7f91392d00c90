/** Forwards requests and the streams of nodes to the leader, whichever server has received them. */
export { LeaderRoute, type LeaderRoutePorts } from "./leader-route.ts";
export { NodeGate } from "./node-gate.ts";
export { acceptRelays, openRelay } from "./relays.ts";
