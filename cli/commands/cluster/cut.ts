import type { Command } from "#cli/shell";
import { actionCommand } from "./action.ts";

export const command: Command = actionCommand(
  "cut",
  "Cuts an agent or a region of the local cluster off from the others",
  "Blocks all traffic between an agent and the others, until `cluster heal` or a restart. Its HTTP API stays reachable.\nA region is cut off from the other regions until `cluster heal`, and its own agents still reach each other.",
);
