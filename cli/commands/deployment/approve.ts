import type { Command } from "#cli/shell";
import { stepAction } from "./act.ts";

export const command: Command = {
  path: ["deployment", "approve"],
  summary: "Approve the next step of a progressive deployment",
  help: "Begins the step of a progressive deployment that waits at a gate.",
  ...stepAction("approving", { endpoint: "deployment.approve", done: "approved" }),
};
