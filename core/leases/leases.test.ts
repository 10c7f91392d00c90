import { expect, test } from "vitest";
import { failure, orThrow } from "#core/base";
import { secretTermOf, rereadDelayMs } from "./answers.ts";
import { leaseCountdown, outageVerdict } from "./outage.ts";
import { splitSecretPath, vaultCallFor } from "./paths.ts";
import { isLeaseGone, newTerm, nextLeaseStep, renewedTerm } from "./terms.ts";

test("a lease is renewed after two thirds of its period, and replaced one third before its final expiry", () => {
  const term = newTerm(0, 60, true);
  expect(nextLeaseStep(term)).toEqual({ event: "renew", atMs: 40_000 });
  expect(nextLeaseStep(renewedTerm(term, 40_000, 59))).toEqual({ event: "renew", atMs: 79_000 });
  expect(nextLeaseStep(renewedTerm(term, 40_000, 25))).toEqual({ event: "replace", atMs: 45_000 });
});

test("a certificate is replaced before it expires, and a KV secret does not expire", () => {
  const term = secretTermOf({ data: { certificate: "PEM", expiration: 1100 } }, 1_000_000);
  expect(term && nextLeaseStep(term)).toEqual({ event: "replace", atMs: 1_085_000 });
  expect(secretTermOf({ lease_duration: 2_764_800, data: { expiration: 5 } }, 0)).toBeUndefined();
});

test("a secret without a lease is read again when Vault advises it, or after the usual time", () => {
  expect(rereadDelayMs({ lease_duration: 2_764_800 }, 300_000)).toBe(300_000);
  expect(rereadDelayMs({ lease_duration: 30 }, 300_000)).toBe(30_000);
  expect(rereadDelayMs({ data: { rotation_period: 60, ttl: 7 } }, 300_000)).toBe(8_000);
});

test("a renewal that fails because the database is down does not mean that the lease is gone", () => {
  expect(isLeaseGone(failure("invalid", "failed to renew entry: connection refused"))).toBe(false);
  expect(isLeaseGone(failure("invalid", "lease not found"))).toBe(true);
});

test("on_outage applies when the first lease ends", () => {
  expect(outageVerdict("stop", { leaseEndMs: 10, nowMs: 9 })).toBe("wait");
  expect(outageVerdict("stop", { leaseEndMs: 10, nowMs: 10 })).toBe("stop");
  expect(outageVerdict("", { leaseEndMs: 10, nowMs: 10 })).toBe("keep");
  expect(leaseCountdown({ leaseEndMs: 90_000, nowMs: 500 })).toBe("its first lease ends in 1m30s");
});

test.each([
  ["read", "team/kv/web?version=2", "team/kv/data/web", "version=2"],
  ["read", "team/kv/data/web", "team/kv/data/web", ""],
  ["read", "team/kv/database", "team/kv/data/database", ""],
  ["list", "team/kv", "team/kv/metadata/", "list=true"],
  ["list", "team/kv/metadata", "team/kv/metadata", "list=true"],
] as const)("a %s of %s in a versioned engine asks for %s", (kind, written, path, query) => {
  const mount = { path: "team/kv/", type: "kv", options: { version: "2" } };
  expect(vaultCallFor({ kind, path: written }, orThrow(splitSecretPath(written)), mount)).toEqual({
    method: "GET",
    path,
    query,
  });
});

test("a path that contains .. is refused", () => {
  expect(splitSecretPath("database/creds/mine/../yours").ok).toBe(false);
});
