import { changeCommand } from "./change.ts";

export const command = changeCommand("remove", {
  summary: "Removes a gossip encryption key",
  help: "Removes a key other than the primary key.",
  progress: "Removing",
});
