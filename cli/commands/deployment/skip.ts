import type { Command } from "#cli/shell";
import { stepAction } from "./act.ts";

export const command: Command = {
  path: ["deployment", "skip"],
  summary: "Skip the current step of a progressive deployment",
  help: "Treats the current step of a progressive deployment as passed, whatever has been measured.",
  ...stepAction("skipping a step of", { endpoint: "deployment.skip", done: "skipped a step" }),
};
