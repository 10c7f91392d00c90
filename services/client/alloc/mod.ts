/** Runs an allocation: passes events to the state machines of core/runner and carries out their decisions. */
export type { AllocEnvironment, AllocReport, NodeObserver, WantedCheck } from "./contract.ts";
export { undoAbandoned } from "./hooks/abandoned.ts";
export { killRulesOf, tasksWithoutRun, withInterruptedRuns } from "./kill-rules.ts";
export { AllocRunner } from "./runner.ts";
export { AllocStore, inspectAllocations, type StoredAlloc } from "./store.ts";
export { Ages } from "./ages.ts";
export { knownHealth } from "./known-health.ts";
export { NamedTimers } from "./named-timers.ts";
export type { ProxyRequest, ServeProxy } from "./proxy-contract.ts";
export { allocTurns } from "./turns.ts";
