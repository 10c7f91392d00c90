import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { ok, orThrow } from "#core/base";
import { Allocation, RestartPolicy, type Task, Template } from "#core/model";
import { empty } from "#core/schema";
import type { Driver } from "#client/driver/contract";
import { allocEnvironment, ManualTime, MemoryLogger } from "#test/clients";
import { sampleGroup, sampleJob, sampleNode, sampleTask } from "#test/models";
import { AllocRunner } from "../runner.ts";
import { AllocStore } from "../store.ts";

const MINUTE_MS = 60_000;

/** Runs a batch allocation whose main task succeeds at once, and whose poststop task fails whenever it starts. */
function begin(poststop: Partial<Task>) {
  const folder = mkdtempSync(join(tmpdir(), "drover-poststop-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [time, logger] = [new ManualTime(), new MemoryLogger()];
  const driver: Partial<Driver> = {
    name: "raw_exec",
    start: async ({ taskName }, watcher) => {
      time.after(100, () => watcher.exited({ code: taskName === "after" ? 1 : 0, signal: 0, oomKilled: false }));
      return { ok: true, pid: 1 };
    },
    signal: async () => ok(undefined),
    release: async () => undefined,
  };
  const surroundings = { folder, driver, time, boot: "first", node: sampleNode(1), logger };
  const environment = { ...allocEnvironment(surroundings), templates: () => new Promise<never>(() => undefined) };
  const after = sampleTask({ name: "after", lifecycle: { hook: "poststop", sidecar: false }, ...poststop });
  const job = sampleJob({ type: "batch", taskGroups: [sampleGroup({ tasks: [sampleTask(), after] })] });
  const known = { id: "11111111-0000-4000-8000-000000000000", name: "web.web[0]", taskGroup: "web", job };
  const allocation = empty(Allocation, { ...known, desiredStatus: "run", clientStatus: "pending" });
  const store = new AllocStore({ stateDirectory: folder, timers: time, logger });
  const runner = orThrow(AllocRunner.create(allocation, environment, store, { changed: () => undefined }));
  store.writeAllocation(allocation);
  return { runner, time };
}

test.each<[string, Partial<Task>, string]>([
  ["waits for a template", { templates: [empty(Template, { destPath: "local/a" })] }, 'step "templates" has waited'],
  [
    "keeps failing in the mode delay",
    { restartPolicy: empty(RestartPolicy, { attempts: 1, mode: "delay", intervalNs: 120e9, delayNs: 10e9 }) },
    "Exceeded allowed attempts 1",
  ],
  [
    "fails once in every interval",
    { restartPolicy: empty(RestartPolicy, { attempts: 1, mode: "fail", intervalNs: 5e9, delayNs: 10e9 }) },
    "Exceeded allowed attempts 1",
  ],
])("a poststop task that %s is given up only after its allocation is stopped", async (_, poststop, reason) => {
  const { runner, time } = begin(poststop);
  await time.pass(1000);
  runner.begin();
  await time.pass(12 * MINUTE_MS);
  expect(runner.isDone).toBe(false);
  runner.update({ ...runner.allocation, desiredStatus: "stop" });
  await time.pass(5 * MINUTE_MS);
  expect(runner.isDone).toBe(true);
  expect(JSON.stringify(runner.report.taskStates["after"]?.events).replaceAll("\\", "")).toContain(reason);
});
