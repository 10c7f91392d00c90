/**
 * The simulator. It runs clusters of servers with faults that are drawn from a seed, and checks their invariants. Other
 * tests use its disk and its checker for linearizability.
 */
export { checkHistory, type Verdict } from "./linearizability/checker.ts";
export { type Action, fromJsonLines, type Operation, toJsonLines } from "./linearizability/history.ts";
export { type DiskOperation, SimulatedDisk } from "./disk.ts";
