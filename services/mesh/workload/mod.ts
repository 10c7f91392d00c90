/** Serves the proxies of a node's allocations, whichever source their snapshots come from. */
export { WorkloadProxy } from "./proxy.ts";
