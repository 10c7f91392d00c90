import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { orThrow } from "#core/base";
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
