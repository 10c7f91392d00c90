import type { Command } from "#cli/shell";
import { deploymentAction } from "./act.ts";

export const command: Command = {
  path: ["deployment", "abort"],
  summary: "Move all traffic back and fail a deployment",
  help: "Moves all traffic of a progressive deployment back to the old version. When the callers have acknowledged that, the\ndeployment fails and the job is reverted. Any other deployment fails at once.",
  ...deploymentAction("aborting", { endpoint: "deployment.abort", done: "aborted" }),
};
