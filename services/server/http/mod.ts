/** The HTTP API: answers the endpoints that `core/api` declares, with the state and the services that it is given. */
export { RolloutAudit } from "./access/rollout-audit.ts";
export { listLengthQuota } from "./answer-memory.ts";
export { textOf } from "./ask-node.ts";
export { jobWrites } from "./handlers/job-writes.ts";
export { loadOpenApi } from "./handlers/openapi.ts";
export { YieldQueue } from "./json-list.ts";
export type { JsonSchema, OpenApiDocument, Operation } from "./openapi/types.ts";
export type { ClientsPort, ProgressivePort, DiagnosisPort, HttpPorts } from "./ports.ts";
export { readOverview } from "./regions/overview.ts";
export { HttpServer } from "./server.ts";
export type { ObservedRequest, RequestObserver } from "./observer.ts";
export { Wakeups } from "./wakeups.ts";
