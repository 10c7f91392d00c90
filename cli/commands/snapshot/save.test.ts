import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { runCommand } from "#cli/shell";
import { command } from "./save.ts";

test.each([
  ["region.backup", "is a backup"],
  ["web.hcl", "already exists and is not a snapshot"],
  ["missing/state.snap", "missing does not exist"],
])("a snapshot is not saved as %s", async (name, reason) => {
  const folder = mkdtempSync(join(tmpdir(), "drover-save-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "region.backup"), "age-encryption.org/v1\n-> scrypt");
  writeFileSync(join(folder, "web.hcl"), 'job "web" {}');
  const written: string[] = [];
  const write = (text: string | Uint8Array) => void written.push(String(text));
  const exit = await runCommand(command, [join(folder, name)], {
    program: "drover",
    io: { out: write, err: write, readAll: () => Promise.resolve(""), isTerminal: false },
    env: {},
    signal: new AbortController().signal,
  });
  expect([exit, written.join("")]).toEqual([1, expect.stringContaining(reason)]);
});
