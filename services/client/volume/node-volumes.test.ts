import { randomUUID } from "node:crypto";
import { cpSync, existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { orThrow } from "#core/base";
import { HostVolume } from "#core/model";
import { empty } from "#core/schema";
import { MemoryLogger, realTimers } from "#test/clients";
import { NodeVolumes } from "./node-volumes.ts";

async function opened() {
  const folder = mkdtempSync(join(tmpdir(), "drover-volumes-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const [pluginDirectory, stateDirectory] = [join(folder, "plugins"), join(folder, "state")];
  for (const each of [pluginDirectory, stateDirectory]) mkdirSync(each);
  writeFileSync(join(pluginDirectory, "mute"), "#!/bin/sh\nexit 1\n", { mode: 0o755 });
  const config = { configured: [], volumesDirectory: join(folder, "volumes"), pluginDirectory };
  const logger = new MemoryLogger();
  const open = async (volumesDirectory: string) => {
    const options = {
      config: { ...config, volumesDirectory },
      stateDirectory,
      hostEnv: {},
      timers: realTimers,
      logger,
    };
    return orThrow(await NodeVolumes.open(options as never));
  };
  return { volumes: await open(config.volumesDirectory), stateDirectory, folder, logger, open };
}

const wanted = (pluginId: string) =>
  empty(HostVolume, { id: randomUUID(), name: "data", pluginId, operation: "create" });

test.each([
  ["mute", "unavailable"],
  ["missing", "invalid"],
])("an operation for a %s plugin fails with the code %s", async (pluginId, code) => {
  const { volumes } = await opened();
  expect(await volumes.apply(wanted(pluginId))).toMatchObject({ failure: { code } });
});

test("the data of an existing volume stays if its lost record cannot be written again", async () => {
  const { volumes, stateDirectory } = await opened();
  const volume = wanted("mkdir");
  const hostPath = join(stateDirectory, "../volumes", volume.id);
  mkdirSync(hostPath, { recursive: true });
  mkdirSync(join(stateDirectory, "volumes"));
  // Like a full disk, this link makes the write of the record fail.
  symlinkSync("missing/file", join(stateDirectory, "volumes", `${volume.id}.json.new`));
  expect((await volumes.apply({ ...volume, hostPath })).ok).toBe(false);
  expect(existsSync(hostPath)).toBe(true);
});

test("a volume that has moved with the data directory is found in its new place", async () => {
  const { volumes, folder, open } = await opened();
  const volume = orThrow(await volumes.apply(wanted("mkdir")));
  renameSync(join(folder, "volumes"), join(folder, "moved"));
  const [next, path] = [await open(join(folder, "moved")), join(folder, "moved", volume.id)];
  expect(await next.find("", "data")).toMatchObject({ value: { path } });
  expect(await next.apply(volume)).toMatchObject({ value: { hostPath: path } });
  expect(existsSync(join(folder, "volumes"))).toBe(false);
});

test("a volume that was only copied stays where it is, even while its disk is away", async () => {
  const { volumes, folder, logger, open } = await opened();
  const { hostPath } = orThrow(await volumes.apply(wanted("mkdir")));
  cpSync(join(folder, "volumes"), join(folder, "copy"), { recursive: true });
  expect(await (await open(join(folder, "copy"))).find("", "data")).toMatchObject({ value: { path: hostPath } });
  expect(JSON.stringify(logger.lines)).toContain(`still uses ${hostPath}`);
  renameSync(join(folder, "volumes"), join(folder, "unmounted"));
  expect(await (await open(join(folder, "copy"))).find("", "data")).toMatchObject({
    failure: { hint: expect.stringContaining("is an earlier copy") },
  });
});

test("a change of a volume does not replace its missing folder with an empty one", async () => {
  const { volumes } = await opened();
  const volume = orThrow(await volumes.apply(wanted("mkdir")));
  rmSync(volume.hostPath, { recursive: true });
  expect(await volumes.apply(volume)).toMatchObject({ failure: { message: expect.stringContaining("is missing") } });
  expect([existsSync(volume.hostPath), (await volumes.find("", "data")).ok]).toEqual([false, false]);
});

test.each(["", "/", "/sub"])("a repeated deletion spares a folder that is registered again as PATH%s", async (rest) => {
  const { volumes } = await opened();
  const old = orThrow(await volumes.apply(wanted("mkdir")));
  mkdirSync(join(old.hostPath, "sub"));
  orThrow(await volumes.apply({ ...wanted(""), hostPath: old.hostPath + rest }));
  expect([(await volumes.apply({ ...old, operation: "delete" })).ok, existsSync(old.hostPath)]).toEqual([true, true]);
});
