/**
 * The raw_exec driver, which runs commands as plain processes without isolation. The node's supervisor starts and
 * watches them.
 */
export { rawExec } from "./driver.ts";
