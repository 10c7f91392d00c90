/** Decides what an agent registers with Consul, what must be repaired there, and what the results of checks mean. */
export { agentRegistrations, type AgentRole, serverAddressesIn } from "./agent-services.ts";
export { type CheckVerdict, judgeCheck, scriptStatus } from "./checks.ts";
export { type ConsulFacts, withConsulFacts } from "./facts.ts";
export { allocIdOf, isOwnedBy, isSameRevision, nodeIdOf, type Registrant, repairOf } from "./reconcile.ts";
export type { ListedCheck, ListedService, Registration } from "./registration.ts";
export {
  consulNamespaceOf,
  serviceNameRefusal,
  type WatchedCheck,
  type WorkloadService,
  workloadServices,
} from "./workload-services.ts";
export { type CatalogueNode, LostNodes } from "./lost-nodes.ts";
