import { changeCommand } from "./change.ts";

export const command = changeCommand("install", {
  summary: "Installs a gossip encryption key",
  help: "Adds a key to the keyring. The primary key stays the same.",
  progress: "Installing new",
});
