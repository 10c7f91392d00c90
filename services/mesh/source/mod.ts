/** Describes a proxy, and the source from which it gets its snapshots. */
export {
  checkUpstreams,
  MESH_GATEWAY,
  type Opaque,
  parseUpstream,
  registeredUpstreams,
  sidecarId,
  type SidecarOptions,
  type UpstreamOption,
} from "./definition.ts";
export { type GatewayOptions, parseGatewayKind, parsePlace } from "./gateway-options.ts";
export type { Place, RoleObserver } from "./observer.ts";
export { exposedPathsOf, settingsOf, upstreamSettings } from "./settings.ts";
