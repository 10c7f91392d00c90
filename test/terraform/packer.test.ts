import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { expect, it } from "vitest";
import { checkout, component } from "#test/support";

const packer = component("packer");

// A full validation needs the plugins of the clouds, which the tests cannot install.
it.skipIf(!packer).each([
  ["fmt", "-check", "-diff"],
  ["validate", "-syntax-only"],
])("the Packer template passes %s %s", (...args) => {
  const { status, stdout, stderr } = spawnSync(String(packer), [...args, join(checkout, "deploy/packer")], {
    encoding: "utf8",
    env: { ...process.env, CHECKPOINT_DISABLE: "1" },
  });
  expect(status, stdout + stderr).toBe(0);
});
