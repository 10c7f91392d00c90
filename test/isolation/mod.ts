/** What the tests of exec, java and qemu share with the soak runs: a real driver, checks of limits, a jar and a virtual machine. */
export { canIsolate, DriverHarness } from "./harness.ts";
export { buildJar, jarTask } from "./jar.ts";
export { limitChecks } from "./limits.ts";
export { buildInitramfs, buildMachine, guestKernel, machineTask } from "./machine.ts";
