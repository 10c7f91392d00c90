/** Reads the rules of ACL policies and answers what a caller may do. docs/access-control.md describes the rules. */
export { type Caller, lacking, permissionDenied, teamOf, uncheckedCaller, unknownCaller } from "./caller.ts";
export { Callers } from "./callers.ts";
export type { NamespaceCapability, PoolCapability, RegionCapability, VariableCapability } from "./capabilities.ts";
export { refuseJobContent } from "./job-access.ts";
export { NamespaceIndexes } from "./namespace-indexes.ts";
export { compileRules, Permissions } from "./permissions.ts";
export { parseRules } from "./rules.ts";
export { rulesJson } from "./rules-json.ts";
