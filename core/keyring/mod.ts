/**
 * Decides when the root keys of a region are rotated and removed, and what the tokens that they sign say. The
 * cryptography is in services/server/keyring.
 */
export {
  type Claims,
  familyId,
  holderOf,
  introductionClaims,
  introductionFault,
  mayUseIdentity,
  nodeToken,
  type TokenDraft,
  workloadToken,
} from "./claims.ts";
export { isExpendable, mayRunTasks, nextRotationStep, type RotationRules, signingUse } from "./rotation.ts";
export type { VaultIdentities } from "./vault-claims.ts";
export { type ConsulIdentities, consulIdentityName, consulToken, isConsulIdentity } from "./consul-claims.ts";
