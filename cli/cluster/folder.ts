import { lstatSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { err, ok, type Result } from "#core/base";
import { createLogger, systemClock, systemTimers } from "#cli/platform";
import { isClusterRunning } from "./control.ts";
import { privatePath } from "./layout.ts";

const WRITABLE_FOR_OTHERS = 0o022;

/** Creates the folder of a cluster, after removing what a killed cluster has left there. */
export async function createFolder(folder: string): Promise<Result<void>> {
  const found = lstatSync(folder, { throwIfNoEntry: false });
  const hint = "choose another port with -http-port";
  // The content of a folder that another user controls could trick this command into killing any process or removing
  // any file.
  if (found && (!found.isDirectory() || found.uid !== process.getuid?.() || found.mode & WRITABLE_FOR_OTHERS))
    return err("denied", `${folder} exists, and other users can change it`, { hint });
  if (found && (await isClusterRunning(folder)))
    return err("conflict", `a cluster already runs in ${folder}`, { hint });
  if (found) await removeFolder(folder);
  mkdirSync(folder, { mode: 0o711 });
  mkdirSync(privatePath(folder), { mode: 0o700 });
  return ok(undefined);
}

/** Stops the tasks of a cluster whose agents no longer run, and removes all its files. */
export async function removeFolder(folder: string): Promise<void> {
  const { reapLeftovers } = await import("#client/node");
  const logger = createLogger({ level: "error", json: false, descriptor: 2, nowMs: () => systemClock.nowMs() });
  for (const name of readdirSync(folder).filter((each) => /client-\d+$/.test(each))) {
    const [stateDirectory, allocDirectory] = [join(folder, name, "client"), join(folder, name, "alloc")];
    await reapLeftovers({ stateDirectory, allocDirectory, timers: systemTimers, logger });
  }
  rmSync(folder, { recursive: true, force: true });
}
