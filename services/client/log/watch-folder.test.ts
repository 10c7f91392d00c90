import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { watchFolder } from "./watch-folder.ts";

test("a writer that is as fast as the watcher does not hold the event loop, and later changes are seen", async () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-watch-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const names: (string | null)[] = [];
  const write = (name: string): void => writeFileSync(join(folder, name), "x");
  using _ = watchFolder(folder, {
    eventsMax: 8,
    periodMs: 20,
    changed: (name) => {
      if (names.push(name) < 1000 && !names.includes(null)) write(String(names.length % 2));
    },
    failed: () => expect.unreachable(),
  });
  write("first");
  await expect.poll(() => names.indexOf(null)).toBe(8);
  write("last");
  await expect.poll(() => names).toContain("last");
});
