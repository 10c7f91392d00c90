import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { ok, orThrow, toBase64 } from "#core/base";
import { GossipKeys } from "./gossip-keys.ts";

test("a key that was replaced does not return from the configuration after a restart", () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-gossip-keys-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [path, old, next] = [join(folder, "keys"), randomBytes(32), randomBytes(16)];
  const open = () => orThrow(GossipKeys.open(path, toBase64(old)));
  orThrow(open().change("install", next));
  expect(open().change("remove", old).ok).toBe(false);
  orThrow(open().change("use", next));
  orThrow(open().change("remove", old));
  expect(open().list()).toEqual(ok([toBase64(next)]));
  expect(statSync(path).mode & 0o777).toBe(0o600);
});

test("refuses a configured key of the wrong size", () => {
  expect(GossipKeys.open("/nonexistent", "c2VjcmV0")).toHaveProperty(
    "failure.message",
    "server.encrypt: key size must be 16, 24 or 32 bytes",
  );
});
