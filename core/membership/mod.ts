/**
 * Decides which servers belong to a region: when new servers form a cluster, which servers autopilot adds, promotes and
 * removes, and how the survivors continue after the quorum is lost. docs/clusters.md explains the rules.
 */
export { Autopilot, chooseSuccessor, type ClusterHealth, type Observation } from "./autopilot.ts";
export { chooseFounders, judgePledge, type Pledge } from "./founding.ts";
export { parsePeersFile, recoveredClusterId, recoveryEntry } from "./recovery.ts";
export { findMistakes, refuseServer, type ServerReport } from "./report.ts";
export { CLOCK_TOLERANCE_MS, clockOriginMs, ServerClocks } from "./clocks.ts";
