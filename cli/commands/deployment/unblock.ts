import type { Command } from "#cli/shell";
import { deploymentAction } from "./act.ts";

export const command: Command = {
  path: ["deployment", "unblock"],
  summary: "Unblock a blocked deployment",
  help: "Makes a blocked deployment of a multi-region job successful in one region, without waiting for the other regions.",
  ...deploymentAction("unblocking", { endpoint: "deployment.unblock", done: "unblocked" }),
};
