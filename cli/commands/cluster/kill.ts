import type { Command } from "#cli/shell";
import { actionCommand } from "./action.ts";

export const command: Command = actionCommand(
  "kill",
  "Kills an agent of the local cluster",
  "Ends an agent with SIGKILL. Its data stays, and its tasks keep running. `cluster start` starts it again.",
);
