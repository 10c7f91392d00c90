/** Builds the snapshots of sidecars and gateways from Consul's data. */
export { ConsulSource } from "./source.ts";
export { type ConsulView, WatchSet } from "./watch-set.ts";
