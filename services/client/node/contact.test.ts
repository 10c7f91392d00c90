import { execFileSync, spawn } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { orThrow } from "#core/base";
import type { AllocRunner } from "#client/alloc";
import { ManualTime, MemoryLogger } from "#test/clients";
import { rootComponents, SmallDisk } from "#test/support";
import { ServerContact } from "./contact.ts";

const deadlines = { renew: () => undefined, changed: () => undefined, close: () => undefined };

test.runIf(rootComponents())("the next agent knows of a contact that happened while the disk was full", async () => {
  const disk = SmallDisk.mount(mkdtempSync(join(tmpdir(), "drover-contact-")), 1);
  if (typeof disk === "string") throw new Error(disk);
  onTestFinished(() => {
    disk.unmount();
    rmSync(disk.path, { recursive: true });
  });
  const [time, logger, giveUp] = [new ManualTime(), new MemoryLogger(), vi.fn()];
  const runner = { allocation: { name: "web" }, stopWithoutServerNs: 25e9, isWanted: true, giveUp };
  giveUp.mockImplementation(() => (runner.isWanted = false));
  const open = (): ServerContact => {
    const uptimeMs = (): number => time.monotonicMs();
    const contact = orThrow(
      ServerContact.open({ stateDirectory: disk.path, timers: time, logger, uptimeMs, boot: "a", deadlines }),
    );
    contact.watch({ all: [runner as unknown as AllocRunner] });
    return contact;
  };
  const first = open();
  await first.reached();
  disk.fill();
  await time.pass(20_000);
  await first.reached();
  first.close();
  await time.pass(10_000);
  open();
  expect(giveUp).not.toHaveBeenCalled();
  await time.pass(15_000);
  expect(giveUp).toHaveBeenCalledOnce();
  expect(logger.lines).toEqual([expect.stringContaining("has recorded no answer from a server for 25 s")]);
});

test.each([
  ["a restart of the machine", false],
  ["a power failure that has emptied the file", true],
])("after %s, allocations stop at once, because the time without contact is unknown", async (_, isEmptied) => {
  const stateDirectory = mkdtempSync(join(tmpdir(), "drover-contact-"));
  onTestFinished(() => rmSync(stateDirectory, { recursive: true }));
  const runner = { allocation: { name: "web" }, stopWithoutServerNs: 25e9, isWanted: true, giveUp: vi.fn() };
  const options = { stateDirectory, timers: new ManualTime(), logger: new MemoryLogger(), uptimeMs: () => 5000 };
  const open = (boot: string): ServerContact => {
    const contact = orThrow(ServerContact.open({ ...options, boot, deadlines }));
    contact.watch({ all: [runner as unknown as AllocRunner] });
    return contact;
  };
  await open("a").reached();
  expect(runner.giveUp).not.toHaveBeenCalled();
  if (isEmptied) writeFileSync(join(stateDirectory, "contact.json"), "");
  open("b");
  expect(runner.giveUp).toHaveBeenCalledOnce();
});

test("a disk that stalls while a contact is stored does not block the agent", async () => {
  const stateDirectory = mkdtempSync(join(tmpdir(), "drover-contact-"));
  onTestFinished(() => rmSync(stateDirectory, { recursive: true }));
  // A write to a pipe waits for a reader. The process reads much later, so that a blocked test fails instead of hanging.
  const pipe = join(stateDirectory, "contact.json.new");
  execFileSync("mkfifo", [pipe]);
  const rescuer = spawn("sh", ["-c", 'sleep 4; exec cat "$0"', pipe], { stdio: "ignore" });
  onTestFinished(() => void rescuer.kill());
  const options = { stateDirectory, timers: new ManualTime(), logger: new MemoryLogger(), uptimeMs: () => 5000 };
  const contact = orThrow(ServerContact.open({ ...options, boot: "a", deadlines }));
  contact.watch({ all: [{ stopWithoutServerNs: 25e9, isWanted: true } as AllocRunner] });
  const stored = contact.reached();
  expect(await readFile(pipe, "utf8")).toContain('"uptimeMs":5000');
  await stored;
});

test("an answer that a blocked agent reads after the limit has expired does not extend the limit", async () => {
  const stateDirectory = mkdtempSync(join(tmpdir(), "drover-contact-"));
  onTestFinished(() => rmSync(stateDirectory, { recursive: true }));
  let nowMs = 0;
  const runner = { allocation: { name: "web" }, stopWithoutServerNs: 25e9, isWanted: true, giveUp: vi.fn() };
  const options = { stateDirectory, timers: new ManualTime(), logger: new MemoryLogger(), uptimeMs: () => nowMs };
  const contact = orThrow(ServerContact.open({ ...options, boot: "a", deadlines }));
  contact.watch({ all: [runner as unknown as AllocRunner] });
  nowMs = 25_000;
  await contact.reached();
  expect(runner.giveUp).toHaveBeenCalledOnce();
});

test("the timeout counts from the latest contact, and not from the time at which the agent learns of it", async () => {
  const stateDirectory = mkdtempSync(join(tmpdir(), "drover-contact-"));
  onTestFinished(() => rmSync(stateDirectory, { recursive: true }));
  const time = new ManualTime();
  const giveUp = (): void => void (runner.isWanted = false);
  const runner = { allocation: { name: "web" }, stopWithoutServerNs: 80e9, isWanted: true, giveUp };
  const options = { stateDirectory, timers: time, logger: new MemoryLogger(), uptimeMs: () => time.monotonicMs() };
  const contact = orThrow(ServerContact.open({ ...options, boot: "a", deadlines }));
  contact.watch({ all: [runner as unknown as AllocRunner] });
  await time.pass(60_000);
  await contact.reached(50_000);
  await contact.reached(500_000);
  await time.pass(29_000);
  expect(runner.isWanted).toBe(true);
  await time.pass(1_000);
  expect(runner.isWanted).toBe(false);
});
