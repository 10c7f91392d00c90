/** Encrypts variables before they enter the log, decrypts them for readers, and ends locks that are not renewed. */
export { checkNodeAccess } from "./node-access.ts";
export { Variables, type VariableWrite } from "./variables.ts";
