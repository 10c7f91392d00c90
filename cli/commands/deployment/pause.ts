import type { Command } from "#cli/shell";
import { deploymentAction } from "./act.ts";

export const command: Command = {
  path: ["deployment", "pause"],
  summary: "Pause a deployment",
  help: "Pauses a deployment. No more instances are replaced until it is resumed. A progressive deployment keeps its shares\nof the traffic, and stops measuring.",
  ...deploymentAction("pausing", { endpoint: "deployment.pause", done: "paused", body: { Pause: true } }),
};
