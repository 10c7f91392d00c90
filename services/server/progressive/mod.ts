/** Drives progressive deployments on the leader, and says which addresses their checks and webhooks may reach. */
export { Destinations } from "./destinations.ts";
export { ProgressiveDriver } from "./driver.ts";
export type { Helpers, ProgressiveCommand, ProgressivePorts } from "./ports.ts";
