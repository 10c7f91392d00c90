import { expect, test } from "vitest";
import { resolveSecret } from "./secrets.ts";

test("an unset environment variable is reported, even if its name is a property of Object.prototype", () => {
  expect(resolveSecret("env:constructor", process.env)).toMatchObject({
    failure: { message: "the environment variable constructor is not set" },
  });
});
