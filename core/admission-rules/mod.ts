/**
 * Reads the rules of an admission policy and evaluates them. Their conditions are written in CEL (https://cel.dev).
 * Nothing here limits the time that a rule takes, so a server uses this module only in a separate process.
 */
export { violationsOf } from "./evaluate.ts";
export { type AdmissionRule, readAdmissionRules } from "./rules.ts";
export { RuleInput } from "./input.ts";
