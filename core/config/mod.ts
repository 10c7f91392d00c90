/** Reads the agent's configuration from files in HCL or JSON, and merges the files. It knows all keys. */
export { inertKeys } from "./acted-on.ts";
export { withoutInlineSecrets, withoutUrlSecrets } from "./redaction.ts";
export { type AgentSettings, mergeFiles } from "./settings.ts";
export { shownSettings } from "./shown.ts";
export { type ConfigFile, readConfigFile } from "./read.ts";
export type { Key, Keys } from "./key.ts";
export { agentKeys } from "./keys.ts";
