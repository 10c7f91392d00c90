import { expect, test } from "vitest";
import { orThrow } from "#core/base";
import { decide } from "./mod.ts";

test("a rule for a header that is absent does not match, whatever the header's name", () => {
  const http = { PathPrefix: "/", Header: [{ Name: "constructor", Present: true }] };
  const intention = {
    ID: "1",
    SourceName: "web",
    DestinationName: "api",
    Precedence: 9,
    Permissions: [{ Action: "allow", HTTP: http }],
  } as const;
  const isAllowed = (headers: Readonly<Record<string, string>>): boolean =>
    orThrow(decide([intention], false, { source: "web", request: { method: "GET", path: "/", headers } })).isAllowed;
  expect([isAllowed({}), isAllowed({ constructor: "x" })]).toEqual([false, true]);
});

test.each([
  ["a long search", 1, { PathRegex: "(?:.*.*){1000}b" }],
  ["many searches in headers", 30, { Header: [{ Name: "a", Regex: "(?:.*){50}b" }] }],
  ["many large patterns", 120, { PathRegex: "(?:abcdefghij){1000}" }],
])("a decision that needs %s fails instead of skipping a denial", (_, count, HTTP) => {
  const Permissions = Array.from({ length: count }, () => ({ Action: "deny" as const, HTTP }));
  const intention = { ID: "1", SourceName: "web", DestinationName: "api", Precedence: 9, Permissions };
  const request = { method: "GET", path: "/a".repeat(300), headers: { a: "a".repeat(600) } };
  expect(decide([intention], true, { source: "web", request })).toMatchObject({
    failure: { message: expect.stringContaining("take too long") },
  });
});
