import { expect, test } from "vitest";
import { orThrow, utf8Encode } from "#core/base";
import { any, struct } from "#core/schema";
import { decodeBody, decodeSharedBody } from "./request.ts";

const Body = struct("AnyBody", { job: any(1) });

test("a body with more values than a job can have is refused", () => {
  const body = `{"Job":[1234567890123456${",{}".repeat(600_000)}]}`;
  const decoded = decodeBody(Body, body);
  expect(decoded.ok || decoded.failure.code).toBe("too_large");
});

test("one very wide object is refused, but the same members in small objects are not", () => {
  const members = Array.from({ length: 40_000 }, (_, index) => `"${index}":{"a":0}`);
  expect(decodeBody(Body, `{${members.join(",")}}`).ok).toBe(false);
  expect(decodeBody(Body, `{"Job":[{${members.join("},{")}}]}`).ok).toBe(true);
});

test("commas and brackets in strings do not count towards the limit on values", () => {
  expect(decodeBody(Body, JSON.stringify({ Job: '",[{'.repeat(600_000) })).ok).toBe(true);
});

test("the copies of a request share one parsed body", () => {
  const body = '{"Job":{"ID":"a"}}';
  const request = { body, bodyBytes: utf8Encode(body) };
  expect(orThrow(decodeSharedBody(Body, { ...request })).job).toBe(orThrow(decodeSharedBody(Body, request)).job);
});

test("a request that waits does not keep its parsed body", async () => {
  const body = '{"Job":{"ID":"a"}}';
  const request = { body, bodyBytes: utf8Encode(body) };
  const { job } = orThrow(decodeSharedBody(Body, request));
  await new Promise(setImmediate);
  expect(orThrow(decodeSharedBody(Body, request)).job).not.toBe(job);
});
