/**
 * Helpers for tests and soak runs of the exec, java and qemu drivers: a driver harness, checks of resource limits, a
 * sample jar and a virtual machine.
 */
export { DriverHarness } from "./harness.ts";
export { buildJar, jarTask } from "./jar.ts";
export { limitChecks } from "./limits.ts";
export { buildInitramfs, buildMachine, canIsolate, guestKernel, machineTask } from "./machine.ts";
