import { expect, test } from "vitest";
import { ok, type Timers } from "#core/base";
import { systemClock } from "#cli/platform";
import type { EnvoyAdmin } from "#integrations/envoy-admin";
import { drain } from "./drain.ts";

/** Returns whether a proxy with one open request under this name keeps a drain waiting for ten seconds. */
async function isAwaited(name: string): Promise<boolean> {
  let nowMs = 0;
  const late = new AbortController();
  const timers: Timers = {
    after(delayMs, done) {
      if ((nowMs += delayMs) > 10_000) late.abort();
      done();
      return { cancel: () => undefined };
    },
  };
  const admin = {
    call: () => Promise.resolve(ok("")),
    counters: () => Promise.resolve(ok(new Map([[name, 1]]))),
  } as unknown as EnvoyAdmin;
  await drain((use) => use(admin), {
    clock: { ...systemClock, monotonicMs: () => nowMs },
    timers,
    signal: late.signal,
  });
  return late.signal.aborted;
}

test.each([
  ["http.public_listener.downstream_rq_active", true],
  ["listener.ingress_8080.downstream_cx_active", true],
  ["listener.mesh_gateway.downstream_cx_active", true],
  ["http.api.default.dc1.internal.t.consul.downstream_rq_active", true],
  ["http.upstream.api.downstream_rq_active", false],
  ["listener.public_listener.worker_0.downstream_cx_active", false],
])("whether a drain waits for %s is %s", async (name, expected) => {
  expect(await isAwaited(name)).toBe(expected);
});

test("a name that repeats a part of the pattern is matched in linear time", async () => {
  // A quadratic search would need minutes.
  expect(await isAwaited(`http${".internal.".repeat(10_000)}`)).toBe(false);
});
