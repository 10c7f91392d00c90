import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, unlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { type Logger, orThrow } from "#core/base";
import { CsiClaim, CSIVolume } from "#core/model";
import { empty } from "#core/schema";
import { bootId } from "#client/process";
import { writeChecked } from "#client/state";
import { ManualTime } from "#test/clients";
import { rootComponents } from "#test/support";
import { CsiMounts } from "./mounts.ts";
import { folderName, mountsBelow, unmountBelow } from "./places.ts";
import { PluginInstances } from "./plugins.ts";

const quiet: Logger = { log: () => undefined, child: () => quiet };

test
  .runIf(process.platform === "linux")
  .each([join("per-alloc", folderName("a", "db")), join("staging", folderName("vol-db"))])(
  "a node with damaged records does not confirm an unmount while %s is mounted",
  async (place) => {
    const folder = mkdtempSync(join(tmpdir(), "drover-mounts-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    writeFileSync(join(folder, "mounts.json"), "damaged");
    const time = new ManualTime();
    const mounts = new CsiMounts(folder, new PluginInstances({ clock: time, timers: time }, () => undefined));
    orThrow(mounts.load(quiet));
    // A link to a mount point counts as a mount, and needs no privileges.
    const path = join(mounts.folderOf("disks"), place);
    mkdirSync(dirname(path), { recursive: true });
    symlinkSync("/proc", path);
    const volume = empty(CSIVolume, { pluginId: "disks", externalId: "vol-db" });
    const claim = empty(CsiClaim, { allocId: "a", volumeId: "db" });
    expect(await mounts.release(volume, claim)).toMatchObject({
      failure: { message: expect.stringContaining("has lost its record of volume db; unmount /proc") },
    });
    unlinkSync(path);
    expect(await mounts.release(volume, claim)).toMatchObject({ ok: true });
  },
);

test.runIf(rootComponents("/usr/bin/mount"))(
  "a node whose plugin has gone unmounts a volume itself, unless a controller has to detach it",
  async () => {
    const folder = mkdtempSync(join(tmpdir(), "drover-mounts-"));
    onTestFinished(async () => {
      orThrow(await unmountBelow(folder));
      rmSync(folder, { recursive: true });
    });
    const volume = empty(CSIVolume, { pluginId: "disks", externalId: "vol-db" });
    const claim = empty(CsiClaim, { allocId: "a", volumeId: "db" });
    const record = { ...claim, pluginId: "disks", externalId: "vol-db", boot: bootId(), isEnded: true };
    orThrow(writeChecked(join(folder, "mounts.json"), 1, [record]));
    const time = new ManualTime();
    const mounts = new CsiMounts(folder, new PluginInstances({ clock: time, timers: time }, () => undefined));
    orThrow(mounts.load(quiet));
    for (const place of [join("staging", folderName("vol-db")), join("per-alloc", folderName("a", "db"))]) {
      const path = join(mounts.folderOf("disks"), place);
      mkdirSync(path, { recursive: true });
      execFileSync("mount", ["-t", "tmpfs", "volume", path]);
    }
    expect(await mounts.release(volume, { ...claim, needsDetach: true })).toMatchObject({ ok: false });
    expect(mountsBelow(folder)).toHaveLength(2);
    expect(await mounts.release(volume, claim)).toMatchObject({ ok: true });
    expect(mountsBelow(folder)).toEqual([]);
    // The plugin still has to clean up when it returns.
    expect(await mounts.unmountEnded("disks")).toMatchObject({ failure: { code: "unavailable" } });
  },
);
