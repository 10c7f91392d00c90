import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";
import { checkout } from "#test/support";

test("the generated pages of docs/reference are up to date", () => {
  const args = [join(checkout, "dist/test/reference/main.js"), "--check"];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
  expect({ status, stale: stdout + stderr }, "run `npm run docs`").toEqual({ status: 0, stale: "" });
});
