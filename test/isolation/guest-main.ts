/** Runs the checks of limits inside a virtual machine that has control groups of version 2. */
import { hierarchies } from "#client/cgroup";
import { DriverHarness } from "./harness.ts";
import { limitChecks } from "./limits.ts";

const harness = new DriverHarness();
for (const [name, check] of limitChecks) {
  await check(harness);
  process.stdout.write(`passed under version ${hierarchies().version}: ${name}\n`);
}
await harness.close();
