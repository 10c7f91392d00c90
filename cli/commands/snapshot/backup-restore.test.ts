import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { runCommand } from "#cli/shell";
import { command } from "./backup-restore.ts";

test("Ctrl-C ends a restore before it judges or uses the file", async () => {
  const written: string[] = [];
  const write = (text: string | Uint8Array) => void written.push(String(text));
  const exit = await runCommand(command, ["-verify", fileURLToPath(import.meta.url)], {
    program: "drover",
    io: { out: write, err: write, readAll: () => Promise.resolve(""), isTerminal: false },
    env: { DROVER_BACKUP_PASSPHRASE: "correct horse battery staple" },
    signal: AbortSignal.abort(),
  });
  expect([exit, written.join("")]).toEqual([1, expect.stringContaining("the restore was interrupted")]);
});
