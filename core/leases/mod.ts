/** Decides when the tokens and secrets from Vault are renewed or replaced, and how their paths are requested. */
export { secretTermOf, rereadDelayMs, type VaultBody } from "./answers.ts";
export { LEASE_END_DETAIL, leaseCountdown, leaseEnding, outagePolicies, outageVerdict } from "./outage.ts";
export {
  type EngineMount,
  isLogin,
  mayLease,
  normalSecretPath,
  type SecretRequest,
  splitSecretPath,
  vaultCallFor,
} from "./paths.ts";
export { isLeaseGone, type LeaseStep, type LeaseTerm, newTerm, nextLeaseStep, renewedTerm } from "./terms.ts";
export { ReadBudget, refusedRetryMs, vaultRetryMs } from "./retry.ts";
