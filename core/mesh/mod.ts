/**
 * The types of Consul's service mesh (discovery chains, instances, intentions), and the decisions that can be made from
 * them without asking Consul.
 */
export * from "./chain.ts";
export { certificateName, datacenterSni, serviceSni, serviceUri } from "./identity.ts";
export { healthOf, isAgentRestarted, PROXY_WELL, untilReported } from "./health.ts";
export {
  ANY_SOURCE,
  type Call,
  coversSource,
  decide,
  hasPathRule,
  hasPermissions,
  type Intention,
  type IntentionPermission,
  type IntentionSource,
  type IntentionVerdict,
} from "./intention.ts";
export { parseShares, type Share, subsetFilter } from "./split.ts";
export * from "./proxy.ts";
export { checkEnvoyVersion } from "./envoy-version.ts";
export * from "./trial.ts";
