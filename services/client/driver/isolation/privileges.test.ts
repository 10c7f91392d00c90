import { expect, test } from "vitest";
import { orThrow } from "#core/base";
import { isolationPlugin, readSettings } from "#core/drivers";
import { grantPrivileges } from "./privileges.ts";

test.each([
  ["exec", false],
  ["java", true],
  ["envoy", false],
])("if user.checked_drivers names only exec, whether %s may run as root is %s", (driver, isAllowed) => {
  const options = orThrow(readSettings(driver, isolationPlugin, {}));
  const clientOptions = { "user.checked_drivers": "exec" };
  expect(grantPrivileges({ driver, options, clientOptions }, "root", {}).ok).toBe(isAllowed);
});
