/**
 * Checks `config` blocks against the schemas that [plugins](../../docs/plugins.md) declare, and encodes them in the form
 * that plugins read. Nodes use it when they start a plugin or a task, and servers when they check a job.
 */
export { messagePack } from "./message-pack.ts";
export { type ConfigDecoder, configDecoder } from "./schema.ts";
