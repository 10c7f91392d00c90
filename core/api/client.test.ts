import { expect, test } from "vitest";
import { retryClass } from "#core/base";
import { failureOfResponse } from "./client.ts";

test.each([
  [500, "No cluster leader", true],
  [500, "No path to region", true],
  [504, "the request timed out", true],
  [500, 'job "No cluster leader" is invalid', false],
  [404, "job not found", false],
])("a read that is answered with %i (%s) is worth repeating: %s", (status, body, isRepeated) => {
  const { code } = failureOfResponse({ status, body, header: () => undefined });
  expect(retryClass(code) !== "never").toBe(isRepeated);
});
