/** The envoy driver, which runs the proxies of the mesh with the Envoy that is installed on the node. */
export { envoy } from "./driver.ts";
