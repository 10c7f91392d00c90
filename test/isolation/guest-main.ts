/** Runs the resource limit checks inside a virtual machine with cgroup v2. */
import { hierarchies } from "#client/cgroup";
import { DriverHarness } from "./harness.ts";
import { limitChecks } from "./limits.ts";

const harness = new DriverHarness();
for (const [name, check] of limitChecks) {
  const outcome = await check(harness).then(
    () => "passed",
    (error: Error) => `${error.stack}\nfailed`,
  );
  process.stdout.write(`${outcome} under version ${hierarchies().version}: ${name}\n`);
}
await harness.close();
