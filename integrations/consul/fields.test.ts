import { expect, test } from "vitest";
import { featuresOf } from "./features.ts";
import { withoutUnknownFields } from "./fields.ts";
import { newestRegistration } from "./newest-registration.ts";

/** The number of fields that are removed from a registration that contains every known field. */
test.each([
  ["", 18],
  ["1.8.7", 18],
  ["1.9.0", 17],
  ["1.10.3", 10],
  ["1.13.1", 6],
  ["1.16.0", 4],
  ["1.17.0", 3],
  ["1.18.2", 2],
  ["1.20.0+ent", 0],
])("for Consul version %j, %d unknown fields are removed", (version, count) => {
  const { leftOut } = withoutUnknownFields(newestRegistration, featuresOf(version, version.includes("+ent")));
  expect(leftOut).toHaveLength(count);
});

test("fields that Consul does not interpret are left as they are", () => {
  const given = { ID: "x", Name: "x", Proxy: { Config: { Mode: "m", SocketPath: "s" } }, Meta: { SocketPath: "/a" } };
  expect(withoutUnknownFields(given, featuresOf("1.8.7"))).toEqual({ registration: given, leftOut: [] });
});
