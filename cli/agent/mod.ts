/**
 * Puts an agent together: reads the configuration, connects the services with each other and with the operating system,
 * and runs them until a signal arrives.
 */
export { acceptLoss } from "./accept-loss.ts";
export { startAgent } from "./agent.ts";
export { openProcess } from "./agent-process.ts";
export { AgentTls } from "./agent-tls.ts";
export { stopTasksOf } from "./client-part.ts";
export { type DataDirectory, openDataDirectory, serverIdentity } from "./data-directory.ts";
export { openServer, type ServerPart } from "./server-part.ts";
export { type AgentFlags, type AgentOptions, resolveOptions } from "./options.ts";
export { checkRestoreTarget, restoreDataDirectory } from "./restore-directory.ts";
export { checkTelemetry } from "./telemetry-part.ts";
export { loadConfig } from "./load-config.ts";
export { checkOnThisMachine } from "./machine-checks.ts";
export { clusterSettings } from "./cluster-settings.ts";
export { type FederationPart, openFederation } from "./federation-part.ts";
export { openScheduling, type SchedulingPart } from "./scheduling-part.ts";
export { openSharedRules } from "./sharing-part.ts";
export { createUserServices, type UserServices } from "./user-services.ts";
export { openRollouts, type RolloutsPart } from "./rollouts-part.ts";
export { openOverviews } from "./overview-part.ts";
