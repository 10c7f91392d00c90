import { execFileSync } from "node:child_process";
import { chownSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { orThrow } from "#core/base";
import { collectLog, LogWriter } from "#core/log";
import { RealDisk } from "#server/log";
import { systemRandom } from "#cli/platform";
import { openDataDirectory, serverIdentity } from "./data-directory.ts";

test.runIf(process.getuid?.() === 0)("an agent leaves no files in the data directory of another user", () => {
  const root = mkdtempSync(join(tmpdir(), "drover-data-"));
  writeFileSync(join(root, "version"), "1\n");
  chownSync(join(root, "version"), 54_321, 54_321);
  expect(openDataDirectory(root, {})).toMatchObject({
    ok: false,
    failure: { code: "denied", message: `data directory ${root} belongs to another user (54321)` },
  });
  expect(readdirSync(root)).toEqual(["version"]);
  rmSync(root, { recursive: true });
});

test.for(["server/raft/raft.db", "server/node-id", "client/state.db"])(
  "a data directory with Nomad's %s is refused and left as it is, unless Drover has used it before",
  (name) => {
    const root = mkdtempSync(join(tmpdir(), "drover-data-"));
    const path = join(root, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, "");
    const before = readdirSync(root, { recursive: true });
    expect(openDataDirectory(root, {})).toMatchObject({
      failure: { message: `${path} belongs to the state of a Nomad agent, which Drover cannot read` },
    });
    expect(readdirSync(root, { recursive: true })).toEqual(before);
    writeFileSync(join(root, "version"), "1\n");
    expect(openDataDirectory(root, {})).toMatchObject({ ok: true });
    rmSync(root, { recursive: true });
  },
);

test.skipIf(process.platform !== "linux")(
  "a data directory that cannot be created is refused, and nothing hangs",
  () => {
    for (const root of ["/proc/drover/data", "/dev/null/data"])
      expect(openDataDirectory(root, {})).toMatchObject({
        ok: false,
        failure: { code: "io", message: expect.stringMatching(`^data directory ${root}: E(NOENT|NOTDIR|EXIST|PERM)`) },
      });
  },
);

test.runIf(process.getuid?.() === 0)("a data directory that exists can be opened while its disk is full", () => {
  const root = mkdtempSync(join(tmpdir(), "drover-data-"));
  const used = mkdtempSync(join(tmpdir(), "drover-data-"));
  execFileSync("mount", ["-t", "tmpfs", "-o", "size=64k", "tmpfs", root]);
  try {
    // This process keeps its locks, so it prepares another directory and copies it.
    expect(openDataDirectory(used, {})).toMatchObject({ ok: true });
    execFileSync("cp", ["--archive", `${used}/.`, root]);
    expect(() => writeFileSync(join(root, "filler"), Buffer.alloc(64 * 1024))).toThrow("ENOSPC");
    expect(openDataDirectory(root, {})).toMatchObject({ ok: true });
  } finally {
    execFileSync("umount", ["--lazy", root]);
    for (const folder of [root, used]) rmSync(folder, { recursive: true });
  }
});

test.for(["missing", "empty"])("a server whose identity is %s says how to restore it from the log", (how) => {
  const root = mkdtempSync(join(tmpdir(), "drover-data-"));
  const directory = orThrow(openDataDirectory(root, {}));
  const identity = orThrow(serverIdentity(directory, systemRandom));
  const disk = new RealDisk(directory.raft);
  const { recovery } = orThrow(collectLog(disk, identity, 0));
  void new LogWriter(disk, { identity, segmentBytes: 1024 * 1024 }, recovery, 0);
  disk.close();
  const path = join(root, "server", "identity.json");
  if (how === "missing") rmSync(path);
  else writeFileSync(path, "");
  const refused = serverIdentity(directory, systemRandom);
  expect(refused.ok).toBe(false);
  writeFileSync(path, /\{.*\}/.exec(refused.ok ? "" : (refused.failure.hint ?? ""))?.[0] ?? "");
  expect(serverIdentity(directory, systemRandom)).toMatchObject({ value: { ...identity, incarnation: 2 } });
  rmSync(root, { recursive: true });
});
