/** Copies the shared rules from the authoritative region, serves them to other regions, and moves the authority. */
export type { ReplicationPorts } from "./ports.ts";
export { SharedRules } from "./shared-rules.ts";
