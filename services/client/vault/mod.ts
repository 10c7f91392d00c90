/** Logs tasks in to Vault, keeps their tokens and leases alive, and revokes them when the tasks end. */
export type { SecretRequest } from "#core/leases";
export type {
  SecretObserver,
  SecretStatus,
  SecretWatch,
  TaskSecrets,
  VaultClusterConfig,
  VaultPorts,
  VaultTask,
} from "./contract.ts";
export { NodeVault } from "./node-vault.ts";
export type { TaskSession } from "./session.ts";
