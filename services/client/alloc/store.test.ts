import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { ExactNumber, ok, orThrow } from "#core/base";
import { TaskState } from "#core/model";
import type { AllocSnapshot } from "#core/runner";
import { empty } from "#core/schema";
import { AllocStore } from "#client/alloc";
import { writeChecked } from "#client/state";
import { allocationOf, jobOf, ManualTime, MemoryLogger, shellTask } from "#test/clients";

test("an allocation whose removal was interrupted does not come back", () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-store-"));
  const store = new AllocStore({ stateDirectory: folder, timers: new ManualTime(), logger: new MemoryLogger() });
  const allocation = allocationOf("ended", jobOf("job", "batch", [shellTask("main", "true")]));
  store.writeAllocation(allocation);
  // A folder in place of the progress file makes the removal fail halfway.
  const progress = join(folder, "allocs", "ended.progress.json");
  mkdirSync(progress);
  expect(() => store.remove("ended")).toThrow();
  rmdirSync(progress);
  expect(store.readAll()).toEqual(ok([]));

  store.writeProgress("ended", { tasks: {}, beganAtMs: 1, isStopping: false, hasOutrun: false });
  expect(store.readAll()).toEqual(ok([]));
  expect(existsSync(progress)).toBe(false);
  rmSync(folder, { recursive: true });
});

test("a job is stored once for all its allocations, and removed with the last one", () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-store-"));
  const options = { stateDirectory: folder, timers: new ManualTime(), logger: new MemoryLogger() };
  const job = { ...jobOf("large", "batch", [shellTask("main", "true")]), meta: { large: "x".repeat(100_000) } };
  const ids = ["first", "second", "third"];
  const store = new AllocStore(options);
  // Each message from the servers contains its own copy of the job.
  for (const id of ids) store.writeAllocation(allocationOf(id, { ...job }));
  const jobs = readdirSync(join(folder, "jobs"));
  expect(jobs).toHaveLength(2);
  for (const name of readdirSync(join(folder, "allocs")))
    expect(statSync(join(folder, "allocs", name)).size).toBeLessThan(10_000);

  writeFileSync(join(folder, "jobs", jobs.find((name) => name.endsWith(".job.json")) as string), "damaged");
  const next = new AllocStore(options);
  const read = next.readAll();
  const found = read.ok ? read.value.map(({ allocation }) => allocation) : [];
  expect(found).toEqual(ids.map((id) => allocationOf(id, job)));
  expect(new Set(found.map((allocation) => allocation.job)).size).toBe(1);

  next.remove("first");
  next.remove("second");
  expect(new AllocStore(options).readAll()).toMatchObject({ ok: true, value: [{ allocation: { job } }] });
  next.remove("third");
  expect(readdirSync(join(folder, "jobs"))).toEqual([]);
  rmSync(folder, { recursive: true });
});

test("an allocation that an earlier release stored together with its job can be read", () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-store-"));
  const allocation = allocationOf("old", jobOf("job", "batch", [shellTask("main", "true")]));
  const store = new AllocStore({ stateDirectory: folder, timers: new ManualTime(), logger: new MemoryLogger() });
  writeChecked(join(folder, "allocs", "old.alloc.json"), 1, allocation);
  expect(store.readAll()).toEqual(ok([{ allocation, progress: undefined }]));
  rmSync(folder, { recursive: true });
});

test("unchanged final progress is not written again, even by the next agent", () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-store-"));
  const options = { stateDirectory: folder, timers: new ManualTime(), logger: new MemoryLogger() };
  const progress = { tasks: {}, beganAtMs: 1, isStopping: false, hasOutrun: false };
  const inode = (): number => statSync(join(folder, "allocs", "ended.progress.json")).ino;
  new AllocStore(options).writeProgress("ended", progress, true);
  const before = inode();
  new AllocStore(options).writeProgress("ended", progress, true);
  expect(inode()).toBe(before);
  rmSync(folder, { recursive: true });
});

test("a sync that fails or takes too long ends the wait, and is logged once", async () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-store-"));
  const [timers, logger] = [new ManualTime(), new MemoryLogger()];
  const store = new AllocStore({ stateDirectory: folder, timers, logger });
  await store.syncProgress(["missing"]);
  await store.syncProgress(["absent"]);
  expect(logger.lines).toEqual([expect.stringContaining("ENOENT")]);

  const expired = { after: (_: number, run: () => void) => (run(), { cancel: () => undefined }) };
  await new AllocStore({ stateDirectory: folder, timers: expired, logger }).syncProgress(["slow"]);
  expect(logger.lines.at(-1)).toContain("the disk needs more than 5 s");
  rmSync(folder, { recursive: true });
});

test.each(["allocs", "jobs"])("the folder %s is restored with its files if it was deleted", (name) => {
  const folder = mkdtempSync(join(tmpdir(), "drover-store-"));
  const options = { stateDirectory: folder, timers: new ManualTime(), logger: new MemoryLogger() };
  const progress = { tasks: {}, beganAtMs: 1, isStopping: false, hasOutrun: false };
  const add = (target: AllocStore, id: string): void => {
    target.writeAllocation(allocationOf(id, jobOf(id, "batch", [shellTask("main", "true")])));
    target.writeProgress(id, progress);
  };
  add(new AllocStore(options), "adopted");
  const store = new AllocStore(options);
  store.readAll();
  for (const id of ["earlier", "removed"]) add(store, id);
  store.remove("removed");
  rmSync(join(folder, name), { recursive: true });
  add(store, "later");
  expect(store.isStored("later")).toBe(true);
  const expected = ["adopted", "earlier", "later"].map((id) => ({ allocation: { id, job: { id } }, progress }));
  expect(new AllocStore(options).readAll()).toMatchObject(ok(expected));
  expect(options.logger.lines).toEqual([expect.stringContaining("was deleted")]);
  rmSync(folder, { recursive: true });
});

test.each([
  ["keys that look like stored bytes", { $bytes: "QUJD", other: "kept" }],
  ["numbers that a double cannot hold", { args: [{ literal: "1" }, new ExactNumber("1234567890123456789")] }],
])("a job with %s is read back unchanged", (_, config) => {
  const folder = mkdtempSync(join(tmpdir(), "drover-store-"));
  const options = { stateDirectory: folder, timers: new ManualTime(), logger: new MemoryLogger() };
  const job = { ...jobOf("job", "batch", [{ ...shellTask("main", "true"), config }]), payload: Uint8Array.of(1, 2) };
  new AllocStore(options).writeAllocation(allocationOf("odd", job));
  expect(orThrow(new AllocStore(options).readAll())[0]?.allocation.job).toStrictEqual(job);
  rmSync(folder, { recursive: true });
});

test("damaged files are removed with their allocation, or by the next agent if it is gone", () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-store-"));
  const store = new AllocStore({ stateDirectory: folder, timers: new ManualTime(), logger: new MemoryLogger() });
  store.writeAllocation(allocationOf("kept", jobOf("job", "batch", [shellTask("main", "true")])));
  mkdirSync(join(folder, "hooks"));
  const filesOf = (id: string) => [`allocs/${id}.progress.json.unreadable`, `hooks/${id}.json.unreadable`];
  const names = ["kept", "gone"].flatMap(filesOf);
  const left = () => names.filter((name) => existsSync(join(folder, name)));
  for (const name of names) writeFileSync(join(folder, name), "");
  store.readAll();
  expect(left()).toEqual(filesOf("kept"));
  store.remove("kept");
  expect(left()).toEqual([]);
  rmSync(folder, { recursive: true });
});

test("the end, restart or pause of a task and the state of a sticky disk are synced even if they are not reported", async () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-store-"));
  const timers = new ManualTime();
  const store = new AllocStore({ stateDirectory: folder, timers, logger: new MemoryLogger() });
  const sync = vi.spyOn(store, "syncProgress");
  const write = (id: string, phase: string, known: Partial<TaskState> = {}): void =>
    store.writeProgress(id, { tasks: { main: { phase, state: empty(TaskState, known) } } } as unknown as AllocSnapshot);
  const job = jobOf("job", "service", [shellTask("main", "true")]);
  const ephemeralDisk = { sticky: true, migrate: false, sizeMb: 300 };
  const taskGroups = (job.taskGroups ?? []).map((group) => ({ ...group, ephemeralDisk }));
  store.writeAllocation(allocationOf("sticky", { ...job, taskGroups }));
  for (const id of ["busy", "sticky"]) write(id, "running");
  for (const id of ["ended", "removed"]) write(id, "dead");
  write("restarted", "running", { restarts: 1 });
  write("paused", "killing", { paused: "force_pause" });
  store.remove("removed");
  await timers.pass(200);
  expect(sync.mock.calls).toEqual([[["sticky", "ended", "restarted", "paused"]]]);
  rmSync(folder, { recursive: true });
});
