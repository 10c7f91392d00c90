import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

const drover = join(import.meta.dirname, "../../../bin/drover");

function run(...args: string[]): { readonly code: number | null; readonly out: string; readonly err: string } {
  const { status, stdout, stderr } = spawnSync(process.execPath, [drover, ...args], { encoding: "utf8" });
  return { code: status, out: stdout, err: stderr };
}

test("the list of commands contains every group", () => {
  const { out } = run("help");
  for (const group of ["alloc", "job", "mesh", "template"]) expect(out).toMatch(new RegExp(`^ {4}${group} +\\S`, "m"));
});

test("the help of `deployment fail` is broken into lines", () => {
  expect(run("deployment", "fail", "-help").out).toContain("the job returns to its last\n  stable version.\n");
});

test("`drover agent` refuses an argument that looks like a subcommand", () => {
  expect(run("agent", "stop")).toMatchObject({ code: 1, err: expect.stringContaining("takes no arguments") as string });
});

test("`job restart` without a terminal names the options that it needs", () => {
  expect(run("job", "restart", "web").err).toMatch(/hint: .*-on-error=fail.*-yes/);
});

test.each([
  ["job rnu hello.hcl", 1, "`job rnu` is not a command of this version; did you mean `drover job run`?"],
  ["jbo run", 127, "`jbo run` is not a command of this version; did you mean `drover job run`?"],
  ["job tag aply", 1, "`job tag aply` is not a command of this version; did you mean `drover job tag apply`?"],
  ["web.hcl", 127, "`web.hcl` is not a command of this version; did you mean `drover run web.hcl`?"],
  ["drain node n1", 127, "`drain node` is not a command of this version; did you mean `drover node drain`?"],
  ["job list", 1, "`job list` is not a command of this version; did you mean `drover job status`?"],
  ["var ls", 1, "`var ls` is not a command of this version; did you mean `drover var list`?"],
  ["weather", 127, "`weather` is not a command of this version"],
  ["-address http://x status", 127, "write options after the command, as in `drover job status -short`"],
  ["constructor", 127, "`constructor` is not a command of this version"],
])("%s is answered with the command that was probably meant", (typed, code, hint) => {
  expect(run(...typed.split(" "))).toMatchObject({ code, err: `hint: ${hint}\n` });
});

test.each(["run job", "run job web.hcl"])("%s fails and suggests the other order", (typed) => {
  const { code, err } = run(...typed.split(" "));
  expect([code, err]).toEqual([1, expect.stringContaining("hint: did you mean `drover job run`?\n")]);
});

test("every command that shows or lists something has -json and -t", () => {
  const table = readFileSync(join(import.meta.dirname, "../../../dist/commands.json"), "utf8");
  const commands = Object.values(
    (JSON.parse(table) as { commands: Record<string, { path: string; flags: string[] }> }).commands,
  );
  const reading = commands.filter(({ path }) =>
    /\b(list|list-peers|status|info|inspect|read|get|get-config|self|members|history|health)$/.test(path),
  );
  expect(reading.length).toBeGreaterThan(50);
  expect(
    reading.filter(({ flags }) => !flags.includes("json") || !flags.includes("t=")).map(({ path }) => path),
  ).toEqual([]);
});
