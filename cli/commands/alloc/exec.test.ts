import { expect, test } from "vitest";
import { runCommand } from "#cli/shell";
import { command } from "./exec.ts";

test("an option after the allocation is not mistaken for the command", async () => {
  let said = "";
  const say = (text: string | Uint8Array): void => void (said += String(text));
  const io = { out: say, err: say, readAll: () => Promise.resolve(""), isTerminal: false };
  const shell = { program: "drover", io, env: {}, signal: new AbortController().signal };
  expect(await runCommand(command, ["5f3a", "-task", "web", "ls"], shell)).toBe(1);
  expect(said).toContain("Expected a command, but found the option -task");
  expect(said).toContain("hint: write options before the other arguments");
});
