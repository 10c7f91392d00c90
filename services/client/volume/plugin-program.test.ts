import { chmodSync, existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { systemTimers } from "#cli/platform";
import { callPlugin } from "./plugin-program.ts";

test("a plugin is not run while other users could change it", async () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-volume-plugin-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const program = join(folder, "array");
  writeFileSync(program, '#!/bin/sh\n: > "$0.ran"\n');
  const call = () => callPlugin({ program, operation: "create", env: {}, timeoutMs: 60_000 }, systemTimers);
  chmodSync(program, 0o777);
  expect(await call()).toMatchObject({
    ok: false,
    failure: { message: expect.stringContaining("other users may write") },
  });
  expect(existsSync(`${program}.ran`)).toBe(false);
  chmodSync(program, 0o755);
  expect(await call()).toMatchObject({ ok: true });
  expect(existsSync(`${program}.ran`)).toBe(true);
});
