/** Describes a proxy, and the source from which it gets its snapshots. */
export {
  checkUpstreams,
  parseUpstream,
  registeredUpstreams,
  sidecarId,
  type SidecarOptions,
} from "./definition.ts";
export { type GatewayOptions, parseGatewayKind, parsePlace } from "./gateway-options.ts";
export type { MeshSource, SourceObserver } from "./source.ts";
export { exposedPathsOf, settingsOf, upstreamSettings } from "./settings.ts";
export { allowedDestinations } from "./transparent.ts";
export { type Called, chainKey, type Chains, withGatewayMode } from "./chains.ts";
export {
  inboundOf,
  type Caller,
  type InboundPart,
  type OutboundPart,
  ingressListeners,
  outboundOf,
  type ProxyFacts,
  snapshotOf,
  upstreamOf,
} from "./snapshot.ts";
