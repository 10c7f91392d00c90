/**
 * The implementation of the `mesh` commands: sidecar proxies, gateways, traffic splits and canaries for services that
 * are registered with a Consul agent. This module creates the parts and connects them, as `cli/agent` does for the
 * agent.
 */
export { MESH_GATEWAY, type UpstreamOption } from "#core/mesh";
export type { AddressFlags } from "#integrations/consul";
export {
  configOf,
  findRunRoot,
  type MeshContext,
  proxiesOf,
  type ProxyState,
  runRoot,
} from "#mesh/local";
export {
  type GatewayOptions,
  parseGatewayKind,
  parsePlace,
  parseUpstream,
} from "#mesh/source";
export type { AdminPlace, RunningProxy } from "#mesh/standalone";
export { type CanaryWatcher, commandOf, explainCanary } from "#mesh/traffic";
export { systemMesh } from "./context.ts";
export type { GatewayCommand } from "./gateway/run-gateway.ts";
export type { ProxyBlock } from "./proxy/proxy-block.ts";
export type { SidecarCommand } from "./proxy/run-sidecar.ts";
export { loadCanaryFiles, loadProxies } from "./load.ts";
export { type SplitOutcome, runClear, runSplit } from "./split/run-split.ts";
export { checkCall } from "./inspect/check.ts";
export {
  type CanaryCommand,
  type CanaryExtras,
  type CanaryPlan,
  defaultPlan,
  defaultWebhook,
  parseTester,
  type Tester,
  type Webhook,
} from "#core/canary";
export type { CanaryFile } from "./canary/file.ts";
export { askCanary, runCanary } from "./canary/run-canary.ts";
export { explanationText, jsonWatcher, lineWatcher, tableWatcher } from "./canary/show.ts";
