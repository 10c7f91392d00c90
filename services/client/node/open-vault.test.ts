import { mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { ok, orThrow, Prng } from "#core/base";
import { writeChecked } from "#client/state";
import { ManualTime, MemoryLogger } from "#test/clients";
import { openVault } from "./open-vault.ts";

test("an agent without a vault block discards the secrets of an earlier one, and says so", async () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-open-vault-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, "vault"));
  orThrow(writeChecked(join(folder, "vault/a-1.grant"), 1, { allocId: "a", number: 1, cluster: "default" }));
  const [time, logger] = [new ManualTime(), new MemoryLogger()];
  expect(await openVault(folder, { clock: time, timers: time, random: new Prng(1), logger })).toEqual(ok(undefined));
  expect(logger.lines).toEqual([expect.stringContaining('"default" is no longer configured')]);
  expect(readdirSync(folder)).toEqual([]);
});
