import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { checkout } from "#test/support";

const home = mkdtempSync(join(tmpdir(), "drover-completion-"));
const env = {
  HOME: home,
  PATH: `${home}/my bin:${process.env["PATH"]}`,
  TERM: "dumb",
  DROVER_ADDR: "http://127.0.0.1:9",
};
const RC = "PS1='> '\n";

function run(program: string, args: readonly string[], input = ""): string {
  const { stdout, stderr } = spawnSync(program, args, { cwd: home, env, input, encoding: "utf8", timeout: 60_000 });
  return stdout + stderr;
}

/** Whether to run the test for a shell. In CI, a missing shell fails its test instead of skipping it. */
const isExpected = (shell: string): boolean =>
  Boolean(process.env["CI"]) || spawnSync(shell, ["--version"]).status === 0;

beforeAll(() => {
  for (const folder of ["my bin", ".config/fish"]) mkdirSync(join(home, folder), { recursive: true });
  symlinkSync(join(checkout, "bin/drover"), join(home, "my bin/drover"));
  for (const file of [".bashrc", ".zshrc", "web.nomad.hcl"]) writeFileSync(join(home, file), RC);
  for (let count = 0; count < 2; count++) run("drover", ["-autocomplete-install"]);
});
afterAll(() => rmSync(home, { recursive: true }));

/**
 * The input for an interactive shell. It replaces `drover` with a function that prints its arguments, and then types a
 * command line with tabs.
 */
const TYPED = 'drover() { echo "got $*."; }\ndrover jo\tru\t-deta\twe\t\nexit\n';

test("bash completes commands, options and files", () => {
  expect(run("bash", ["-i"], TYPED)).toContain("got job run -detach web.nomad.hcl.");
});

test.runIf(isExpected("zsh"))("zsh completes commands, options and files", () => {
  const script =
    'zmodload zsh/zpty; zpty z zsh -i; zpty -r z out "*> "; zpty -wn z "$1"; zpty -r z out "*got job*hcl.*"; print $out';
  expect(run("zsh", ["-c", script, "zsh", TYPED])).toContain("got job run -detach web.nomad.hcl.");
});

test.runIf(isExpected("fish"))("fish completes commands, options and files", () => {
  const script = ["jo", "job run -deta", "job run we"].map((line) => `complete -C 'drover ${line}'`).join("; ");
  expect(run("fish", ["-c", script])).toMatch(/^job\n-detach\nweb\.nomad\.hcl/);
});

test("the value of an option is not taken for a command", () => {
  expect(run("drover", ["completion", "-line", "drover monitor "])).toBe("export\n");
  expect(run("drover", ["completion", "-line", "drover monitor -log-level "])).toBe("");
});

test("installing twice adds one line, and uninstalling leaves the files as they were", () => {
  expect(readFileSync(join(home, ".bashrc"), "utf8").split("\n")).toHaveLength(3);
  run("drover", ["-autocomplete-uninstall"]);
  for (const file of [".bashrc", ".zshrc"]) expect(readFileSync(join(home, file), "utf8")).toBe(RC);
});
