import { resolve } from "node:path";
import { expect, test } from "vitest";
import { loadConfig } from "./load-config.ts";

test("a missing configuration is reported with a hint that names its full path", () => {
  expect(loadConfig(["nothere"])).toMatchObject({
    failure: {
      message: "configuration nothere: no such file or directory",
      hint: expect.stringContaining(resolve("nothere")) as string,
    },
  });
});
