/**
 * The main program of the supervisor, started as `node main.js DIRECTORY`. There is one for each node, and it runs in
 * the background. It exits by itself when there are no runs and no agent.
 */
import { closeInherited } from "#client/process";
import { linuxKernel } from "./kernel.ts";
import type { Mover } from "./pipe.ts";
import { supervisorPlaces } from "./places.ts";
import { Readiness } from "./readiness.ts";
import { SUPERVISOR_TITLE } from "./search.ts";
import { Supervisor } from "./server.ts";

const directory = process.argv[2];
if (directory === undefined) {
  process.stderr.write("usage: main.js DIRECTORY\n");
  process.exit(2);
}
closeInherited();
const places = supervisorPlaces(directory);
process.umask(0o022);
process.chdir("/");
process.title = SUPERVISOR_TITLE;
// The log may be on a full disk. A failed write must not end the process that holds the pipes.
process.stderr.on("error", () => {});
// Without a listener, SIGUSR1 would open Node's debugger, in which any local user can run code.
for (const signal of ["SIGHUP", "SIGINT", "SIGPIPE", "SIGUSR1", "SIGUSR2"] as const) process.on(signal, () => {});

// The process kills itself, because an orderly exit would wait up to a second for the thread that watches the pipes.
await new Supervisor(places, await findMover(), () => process.kill(process.pid, "SIGKILL")).open();

/**
 * Returns the functions that move output with splice(2). If they are missing, a supervisor that is killed can lose a
 * piece of output, so this is logged.
 */
async function findMover(): Promise<Mover | undefined> {
  const kernel = await linuxKernel();
  if (kernel) return { kernel, readiness: new Readiness(kernel) };
  process.stderr.write(
    "splice(2) is not available: if this process is killed, the output that it is copying is lost\n",
  );
  return undefined;
}
