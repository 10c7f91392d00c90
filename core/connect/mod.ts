/** Decides what the `connect` blocks of a group mean on a node: its proxies, variables and redirected connections. */
export { adminPlaceOf, type ConnectFrom, proxyDefinition } from "./definition.ts";
export { type GatewayEntry, gatewayEntries } from "./entries.ts";
export { type Redirection, redirectionOf } from "./redirection.ts";
export { chooseEnvoyDriver, ENVOY_IMAGE, withCompletedProxies, withEnvoyDriver } from "./tasks.ts";
export { connectVariables } from "./variables.ts";
export { proxyPortOf } from "./ports.ts";
