/** The program of an agent in a local cluster: the ordinary agent, whose network the cluster can cut. */
import { createRequire } from "node:module";
import { installNetworkSwitch } from "./network-switch.ts";

const block = installNetworkSwitch();
process.on("message", (ports: readonly number[]) => {
  block(ports);
  process.send?.("done");
});
// The agents must not outlive a cluster that was killed.
process.on("disconnect", () => process.kill(process.pid, "SIGKILL"));
process.channel?.unref();
createRequire(import.meta.url)("../../../bin/drover");
