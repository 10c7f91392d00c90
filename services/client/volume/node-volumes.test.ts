import { randomUUID } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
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
  const options = { config, stateDirectory, hostEnv: {}, timers: realTimers, logger: new MemoryLogger() };
  return { volumes: orThrow(await NodeVolumes.open(options as never)), stateDirectory };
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
