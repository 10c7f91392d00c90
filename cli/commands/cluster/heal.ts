import type { Command } from "#cli/shell";
import { actionCommand } from "./action.ts";

export const command: Command = actionCommand(
  "heal",
  "Reconnects an agent or a region of the local cluster",
  "Lets an agent or a region reach the others again after `cluster cut`.",
);
