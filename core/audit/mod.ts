/** The format of the audit log, its verification, and the rules for which events it records. */
export { CHAIN_START, chainLine, type ChainLink, linkOf, rotatedFiles, rotatedName } from "./chain.ts";
export { DenialBudget } from "./denial-budget.ts";
export { type AuditEvent, type AuditFilter, isFilteredOut } from "./event.ts";
export { ChainVerifier } from "./verifier.ts";
