import { changeCommand } from "./change.ts";

export const command = changeCommand("use", {
  summary: "Changes the primary gossip encryption key",
  help: "Makes an installed key the primary key.",
  progress: "Changing primary",
});
