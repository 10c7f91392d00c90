/** Builds the snapshots of sidecars and gateways from the state of the region, and keeps their certificates fresh. */
export { NativeMesh } from "./source.ts";
export type { Followed, ServerAccess } from "./followed.ts";
