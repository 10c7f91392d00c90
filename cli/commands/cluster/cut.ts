import type { Command } from "#cli/shell";
import { actionCommand } from "./action.ts";

export const command: Command = actionCommand(
  "cut",
  "Cuts an agent of the local cluster off from the others",
  "Blocks all traffic between an agent and the others, until `cluster heal` or a restart. Its HTTP API stays reachable.",
);
