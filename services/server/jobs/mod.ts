/**
 * Parses, checks, plans, registers, launches and stops jobs. A registration also writes the evaluation that will schedule the
 * job. Actions on the deployments and services of jobs are here too.
 */
export { Deployments, type DeploymentUpdated } from "./deployments.ts";
export { JobChecker } from "./checker.ts";
export { JobComparer } from "./comparer.ts";
export { AdmissionPolicies, requesterOf, type Submitter } from "./policies.ts";
export { PolicyEvaluator } from "./policy-evaluator.ts";
export { JobParser, parseLimits } from "./parser.ts";
export type { Admission, AdmissionContext } from "./admission.ts";
export type { Registered } from "./scale.ts";
export type { Launched } from "./launch.ts";
export { namespaceNamed, Namespaces, namespacesIn } from "./namespaces.ts";
export { Quotas } from "./quotas.ts";
export { credentialOf, RegionalJobs } from "./regional.ts";
export { Maintenance } from "./maintenance.ts";
export { Services } from "./services.ts";
export { type Deregistration, Jobs, type Registration, type Tagged } from "./jobs.ts";
export type { JobLimits } from "./admission.ts";
export { SerialQueues } from "./serial-queues.ts";
