/**
 * The raw_exec driver, which runs commands as plain processes without isolation. The supervisor of the node holds them.
 */
export { rawExec } from "./driver.ts";
