/**
 * The common part of the drivers exec, java and qemu. They run a program in a container that runc makes from the task's
 * folder and some folders of the node. See docs/isolation.md.
 */
export { IsolatingDriver, type Program } from "./driver.ts";
export { bindMount, chrootMounts } from "./file-system.ts";
export { ToolProbe } from "./tool-probe.ts";
