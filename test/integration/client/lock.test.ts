import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { stopTasks } from "#client/node";
import { identify } from "#client/process";
import { ManualTime, MemoryLogger } from "#test/clients";
import { SmallDisk } from "#test/support";

let folder: string;
beforeEach(() => (folder = mkdtempSync(join(tmpdir(), "drover-lock-"))));
afterEach(() => rmSync(folder, { recursive: true }));

const stopIn = (stateDirectory: string) =>
  stopTasks({ stateDirectory, timers: new ManualTime(), logger: new MemoryLogger() }, 0);

test("a lock that was released can be taken again on a full disk", async ({ skip }) => {
  const disk = SmallDisk.mount(folder, 1);
  if (typeof disk === "string") return skip(disk);
  try {
    const stateDirectory = mkdtempSync(join(disk.path, "client-"));
    expect(await stopIn(stateDirectory)).toEqual({ ok: true, value: 0 });
    disk.fill();
    expect(await stopIn(stateDirectory)).toEqual({ ok: true, value: 0 });
  } finally {
    disk.unmount();
  }
});

test("stopping the tasks of a running agent says to stop the agent first", async () => {
  writeFileSync(join(folder, "lock"), JSON.stringify(identify(process.ppid)));
  expect(await stopIn(folder)).toMatchObject({
    failure: { hint: "stop that agent first, and then run this command again" },
  });
});
