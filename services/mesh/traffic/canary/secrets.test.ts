import { expect, test } from "vitest";
import { orThrow } from "#core/base";
import { resolveHeaders, resolveSecret } from "./secrets.ts";

test("an unset environment variable is reported, even if its name is a property of Object.prototype", () => {
  expect(resolveSecret("env:constructor", process.env)).toMatchObject({
    failure: { message: "the environment variable constructor is not set" },
  });
});

test("a plain header cannot add to the value of a secret header", () => {
  const written = { headers: { "x-TENANT": "other" }, secretHeaders: { "X-Tenant": "env:TENANT" } };
  const headers = orThrow(resolveHeaders(written, { TENANT: "shop" }));
  expect([...headers.values()].map((value) => value.reveal("wire"))).toEqual(["shop"]);
});
