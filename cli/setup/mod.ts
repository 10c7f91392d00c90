/** Describes what Vault and Consul need to accept the identities of tasks, for the `setup` commands. */
export { consulSetup } from "./consul.ts";
export type { KeySource, Resource, Setup } from "./resource.ts";
export { vaultSetup } from "./vault.ts";
