import { spawn, spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { orThrow } from "#core/base";
import { bootId } from "#client/process";
import { writeChecked } from "#client/state";
import { Run } from "./run.ts";

test.each(["all files", "all but the record"])(
  "a run ends as a reboot if a power failure emptied %s",
  async (which) => {
    const runs = mkdtempSync(join(tmpdir(), "drover-runs-"));
    onTestFinished(() => rmSync(runs, { recursive: true }));
    for (const name of ["a.json", "a.shell", "a.pid"]) writeFileSync(join(runs, name), "");
    if (which !== "all files") writeChecked(join(runs, "a.json"), 1, { runId: "a", boot: "old", shell: null });
    const run = await new Promise<Run>((exited) => {
      orThrow(Run.recover(runs, "a", { exited, outputLost: () => undefined }, undefined)).check();
    });
    expect(run.status.exit).toMatchObject({ isReboot: true });
    run.forget();
    expect(readdirSync(runs)).toEqual([]);
  },
);

test.each([
  ["with", { pid: process.pid, start: "earlier" }],
  ["without", undefined],
])("a run %s a record of its task does not take over a stranger that has the same pid", async (_, task) => {
  const runs = mkdtempSync(join(tmpdir(), "drover-runs-"));
  onTestFinished(() => rmSync(runs, { recursive: true }));
  const shell = { pid: spawnSync("true").pid, start: "earlier" };
  writeChecked(join(runs, "a.json"), 1, { runId: "a", boot: bootId(), shell, task, sentSignals: [] });
  writeFileSync(join(runs, "a.shell"), `${shell.pid}\n`);
  writeFileSync(join(runs, "a.pid"), `${process.pid}\n`);
  const run = orThrow(Run.recover(runs, "a", { exited: () => undefined, outputLost: () => undefined }, undefined));
  expect(run.signal(0).ok).toBe(false);
  run.check();
  await expect.poll(() => run.status.exit).toMatchObject({ code: -1, isReboot: false });
});

test.runIf(process.platform === "linux")("a shell that was started but not recorded keeps its run", () => {
  const runs = mkdtempSync(join(tmpdir(), "drover-runs-"));
  onTestFinished(() => rmSync(runs, { recursive: true }));
  const shell = spawn("/bin/sh", ["-c", "read line", join(runs, "a")], { detached: true });
  onTestFinished(() => void shell.kill());
  const recover = (runId: string) => {
    writeChecked(join(runs, `${runId}.json`), 1, { runId, boot: bootId(), shell: null, sentSignals: [] });
    return Run.recover(runs, runId, { exited: () => undefined, outputLost: () => undefined }, undefined);
  };
  expect(orThrow(recover("a")).status.shell?.pid).toBe(shell.pid);
  expect(recover("b")).toMatchObject({ failure: { code: "cancelled" } });
});
