/**
 * Validates variables, and decides how a write, a check-and-set or a lock operation changes a variable. See
 * docs/variables.md.
 */
export { checkVariable, isVariablePath } from "./check.ts";
export { decideChange, type VariableDecision } from "./decide.ts";
export { readLock, shownVariable } from "./forms.ts";
