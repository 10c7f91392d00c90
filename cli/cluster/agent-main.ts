/**
 * The entry point of an agent in a local cluster. It runs the ordinary agent, but lets the parent process cut its
 * network.
 */
import { createRequire } from "node:module";
import { installNetworkSwitch } from "./network-switch.ts";

const block = installNetworkSwitch();
process.on("message", (ports: readonly number[]) => {
  block(ports);
  process.send?.("done");
});
// The agents must not outlive a cluster that was killed.
process.on("disconnect", () => process.kill(process.pid, "SIGKILL"));
// Without a listener, SIGUSR1 would open Node's debugger, in which any local user can run code.
process.on("SIGUSR1", () => {});
process.channel?.unref();
createRequire(import.meta.url)("../../../bin/drover");
