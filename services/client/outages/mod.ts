/** Records which clusters of Consul and Vault are unavailable, for the log, the node's attributes and the metrics. */
export { Outages } from "./outages.ts";
