import { expect, test } from "vitest";
import { identify } from "#client/process";
import { Readiness } from "./readiness.ts";

const running = identify(process.pid);
const gone = { pid: 999_999_999, start: "1" } as unknown as typeof running;

test("an Envoy is ready once it has accepted the listener, and stays so for 10 s after it loses its control plane", () => {
  let nowMs = 0;
  const readiness = new Readiness(() => nowMs, undefined);
  expect(readiness.isReady(undefined, running)).toBe(false);
  expect(readiness.isReady(false, running)).toBe(false);
  expect(readiness.isReady(true, running)).toBe(true);
  nowMs = 9_999;
  expect(readiness.isReady(undefined, running)).toBe(true);
  expect(readiness.isReady(false, running)).toBe(false);
  nowMs = 10_000;
  expect(readiness.isReady(undefined, running)).toBe(false);
});

test("an adopted Envoy counts as ready for 10 s before it connects, unless it has exited", () => {
  let nowMs = 0;
  const readiness = new Readiness(() => nowMs, running);
  expect(readiness.isReady(undefined, undefined)).toBe(true);
  expect(readiness.isReady(undefined, gone)).toBe(false);
  nowMs = 10_000;
  expect(readiness.isReady(undefined, running)).toBe(false);
  expect(new Readiness(() => nowMs, gone).isReady(undefined, gone)).toBe(false);
});
