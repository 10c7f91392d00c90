/** Reads the rules of ACL policies and answers what a caller may do. docs/access-control.md describes the rules. */
export { type Caller, lacking, permissionDenied, uncheckedCaller, unknownCaller } from "./caller.ts";
export type { NamespaceCapability, PoolCapability, RegionCapability, VariableCapability } from "./capabilities.ts";
export { compileRules, Permissions } from "./permissions.ts";
export { parseRules } from "./rules.ts";
export { rulesJson } from "./rules-json.ts";
