import type { Command } from "#cli/shell";
import { actionCommand } from "./action.ts";

export const command: Command = actionCommand(
  "start",
  "Starts an agent of the local cluster again",
  "Starts an agent that was killed, with the data that it had.",
);
