/** Decides which variables are valid, and what a write, a check-and-set or a lock does to one. See docs/variables.md. */
export { checkVariable, isVariablePath } from "./check.ts";
export { decideChange, type VariableDecision } from "./decide.ts";
export { readLock, shownVariable } from "./forms.ts";
