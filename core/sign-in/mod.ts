/** Checks auth methods and binding rules, and decides which roles and policies a user gets. */
export { grantedToken } from "./bind.ts";
export { checkAuthMethod, checkMethodFits, completedMethod, durationMsOf, signingAlgorithms } from "./check-method.ts";
export { checkBindingRule, checkRuleFits, completedRule } from "./check-rule.ts";
export { claimsFault, mappedClaims, toleranceMs, type UserClaims } from "./claims.ts";
export { RateWindow } from "./rate-window.ts";
export { isAllowedRedirect, requireFields } from "./requests.ts";
