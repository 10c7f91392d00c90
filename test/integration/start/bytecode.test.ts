import { readFileSync } from "node:fs";
import { join } from "node:path";
import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";

const root = join(import.meta.dirname, "../../..");

test("Node accepts the bytecode that the build has saved for the agent", () => {
  const { commands } = JSON.parse(readFileSync(join(root, "dist/commands.json"), "utf8"));
  // V8 compares its flags too, so the check needs a process that starts as an agent does.
  const check = `const { compile, bytecodeOf } = require("./bin/compiled.cjs");
    compile(process.argv[1], bytecodeOf(process.argv[1])).cachedDataRejected`;
  const args = ["-p", check, join(root, "dist", commands.agent.module)];
  expect(execFileSync(process.execPath, args, { cwd: root, encoding: "utf8" })).toBe("false\n");
});
