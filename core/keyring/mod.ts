/**
 * Decides when the root keys of a region are rotated and removed, and which claims the signed tokens carry. The
 * cryptography is in services/server/keyring.
 */
export {
  type Claims,
  familyId,
  holderOf,
  inheritsForeignJobs,
  introductionClaims,
  introductionFault,
  mayUseAnyIdentity,
  mayUseIdentity,
  nodeToken,
  type TokenDraft,
  workloadToken,
} from "./claims.ts";
export { isExpendable, mayRunTasks, nextRotationStep, type RotationRules, signingUse } from "./rotation.ts";
export type { VaultIdentities } from "./vault-claims.ts";
export {
  type ConsulIdentities,
  consulIdentityName,
  consulToken,
  isConsulIdentity,
} from "./consul-claims.ts";
