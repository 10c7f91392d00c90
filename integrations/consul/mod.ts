/**
 * Access to a Consul agent: a transport for requests, a module for blocking queries (`Watches`), and typed calls that
 * use the field names of Consul's API. Fields that the agent's version does not know are left out. If a token lacks a
 * permission, the error names the missing rule.
 */
export { type AddressFlags, addressFrom, tokenFrom } from "./address.ts";
export * from "./agent-services.ts";
export { callExisting, requestOf } from "./call.ts";
export { readServices } from "./catalogue.ts";
export * from "./config-entries.ts";
export * from "./connect.ts";
export * from "./discovery.ts";
export * from "./gateways.ts";
export { featuresOf } from "./features.ts";
export { withoutUnknownFields } from "./fields.ts";
export { newestRegistration } from "./newest-registration.ts";
export * from "./kv.ts";
export { type ConsulIdentity, probe } from "./probe.ts";
export type { BlockingQuery } from "./blocking-query.ts";
export { SharedTransport } from "./shared-transport.ts";
export { checkReadAccess, type ReadAccess } from "./read-access.ts";
export { type ConsulAnswer, type ConsulRequest, NpmTransport, type Transport } from "./transport.ts";
export type { Answer } from "./shared-watch.ts";
export { Watches } from "./watches.ts";
export { LocalAgent } from "./local-agent.ts";
