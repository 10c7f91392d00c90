/** Runs a proxy without an agent: starts its Envoy, registers it with Consul, and reports its health. */
export { GatewayRole } from "./gateway.ts";
export type { AdminPlace } from "./proxy-process.ts";
export { bootstrapText, type ProxyCommand, type RunningProxy, runProxy } from "./run-proxy.ts";
export { SidecarRole } from "./sidecar.ts";
