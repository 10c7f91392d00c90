/** Checks ACL tokens, policies and roles before they are stored, and decides when tokens expire. */
export { checkBootstrap, exchangedToken, grantsOf, unknownToken } from "./check-token.ts";
export { checkAclPolicy, checkRole } from "./check-policy.ts";
export { checkUnchanged, hasExpired, lifetimeOf, type TtlBounds } from "./lifetime.ts";
export { type Check as RefusalCheck, firstRefusal, LABEL_LENGTH_MAX, NAME_FORM, NAME_HINT } from "./refusal.ts";
