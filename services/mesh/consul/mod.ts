/** Builds the snapshots of sidecars and gateways from Consul's data. */
export { IngressSource } from "./ingress.ts";
export { MeshSource } from "./mesh-gateway.ts";
export { type ProxyFacts, ProxySource } from "./sidecar.ts";
export { snapshotOf } from "./snapshot.ts";
export { TerminatingSource } from "./terminating.ts";
