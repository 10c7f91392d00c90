/** Helpers for tests and soak runs of exec, java and qemu: a real driver, checks of limits, a jar and a virtual machine. */
export { DriverHarness } from "./harness.ts";
export { buildJar, jarTask } from "./jar.ts";
export { limitChecks } from "./limits.ts";
export { buildInitramfs, buildMachine, canIsolate, guestKernel, machineTask } from "./machine.ts";
