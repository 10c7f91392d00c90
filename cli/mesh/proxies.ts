/** The functions that need Envoy's message types. `loadProxies` loads them. */
export { printGatewayBootstrap, runGateway } from "./gateway/run-gateway.ts";
export { parseProxyBlock } from "./proxy/proxy-block.ts";
export { printBootstrap, runSidecar } from "./proxy/run-sidecar.ts";
