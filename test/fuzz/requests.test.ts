import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";
import { checkout } from "#test/support";

const REQUESTS = 20_000;
/** These endpoints answer 200 only if a request names an object that exists, or has a valid body. */
const DEMANDING = ["job.update", "job.plan", "job.read", "evaluation.read", "node.read", "search.fuzzy"];

test.each([
  ["with", 1, [...DEMANDING, "acl.token.read", "acl.binding-rule.read"]],
  ["without", 2, DEMANDING],
])("generated requests cause no fault in a server %s access control", (_, seed, reached) => {
  const args = [join(checkout, "dist/test/fuzz/main.js"), "requests", `--count=${REQUESTS}`, `--seed=${seed}`];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
  // A long message is cut off, so the counts of the endpoints must not come before the findings.
  expect(status, stdout.replace(/^\S+ +(?:left|\d{3}):\d.*\n/gm, "") + stderr).toBe(0);
  for (const endpoint of reached) expect(stdout).toMatch(new RegExp(`^${endpoint} .* 200:`, "m"));
});
