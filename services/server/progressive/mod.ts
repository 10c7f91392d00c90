/** Drives progressive deployments on the leader, and says which addresses their checks and webhooks may reach. */
export type { ProgressiveCommand } from "#core/progressive";
export { Destinations } from "./destinations.ts";
export { ProgressiveDriver } from "./driver.ts";
export type { Helpers, ProgressivePorts } from "./ports.ts";
