import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";
import { shellWord } from "./shell-word.ts";

const WORDS = ["", "web", "a b", "it's", "$(id) `id` !! *", "a\nb", "\\'; echo owned; #", "end\\", "🐑"];
const CONTROLS = ["a\u0003echo owned\r", "\u001b[201~\u0015", "a\tb\u007f", "\u009b\u202eb"];

test.for(["sh", "bash", "zsh", "fish"])("%s reads each word as it was", (shell, { skip }) => {
  const words = [...WORDS, ...CONTROLS];
  const run = spawnSync(shell, ["-c", `printf '%s|' ${words.map(shellWord).join(" ")}`], { encoding: "utf8" });
  if (run.error) skip();
  expect(run.stdout).toBe(`${words.join("|")}|`);
});

test("a word contains nothing that a terminal would take for a key, or that reorders the text", () => {
  expect(CONTROLS.map(shellWord).join(" ")).toMatch(/^[ -~]+$/);
});
