import { expect, test } from "vitest";
import { corsHeaders, preflightHeaders } from "./cross-origin.ts";

const names = { own: [], allowed: ["dashboard.example.com:8443"] };

test.each([
  ["/v1/client/stats", "http://evil.example", "*"],
  ["/v1/client/fs/logs/id", "http://evil.example", "*"],
  ["/v1/var/db", "http://evil.example", undefined],
  ["/v1/vars", "null", undefined],
  ["/v1/client/metadata", "https://dashboard.example.com", undefined],
  ["/v1/var/db", "https://dashboard.example.com:8443", "*"],
  ["/v1/jobs", "https://dashboard.example.com:8443", undefined],
])("a request for %s from %s gets Access-Control-Allow-Origin: %s", (path, origin, allowed) => {
  expect(corsHeaders(path, { origin }, names)["Access-Control-Allow-Origin"]).toBe(allowed);
});

test("only routes with CORS answer preflight requests", () => {
  const headers = { "access-control-request-method": "PUT" };
  expect(preflightHeaders("OPTIONS", "/v1/var/db", headers)).toMatchObject({ "Access-Control-Allow-Methods": "PUT" });
  expect(preflightHeaders("OPTIONS", "/v1/jobs", headers)).toBeUndefined();
  expect(preflightHeaders("GET", "/v1/var/db", headers)).toBeUndefined();
});
