/** Keeps the services of an agent registered with its Consul clusters, and logs workloads in. See docs/consul.md. */
export { AgentConsul } from "./agent-consul.ts";
export type { ClusterSettings, ConsulApi, ConsulObserver, ConsulQuery } from "./contract.ts";
export type { ConsulCluster } from "./cluster.ts";
export type { Registry } from "./registry.ts";
export { type ConsulQuestion, TaskWatch } from "./task-watch.ts";
