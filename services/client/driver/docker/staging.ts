import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { lstat, mkdir, readdir, rmdir, unlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { err, ok, type Result } from "#core/base";
import type { Pinned } from "#client/confined";
import { hasCapability } from "#client/process";

const MOUNTS_MAX = 64;
/** The folder of the staged paths. Outside the agent's mounts, a file has this name. */
const PATHS_NAME = "agent-mounts";
const UNSEEN = new RegExp(`/${PATHS_NAME}(?:/\\d+)?: not a directory`);
const run = promisify(execFile);

/**
 * Bind-mounts files of an allocation into the driver's folder, where no task can change their paths.
 * Otherwise a task could replace such a file with a symbolic link before the daemon mounts it, and reach any file of
 * the node.
 */
export class Staging {
  readonly #folder: string;
  #count = 0;
  #isPossible: boolean | undefined;

  constructor(stateDirectory: string, runId: string) {
    this.#folder = join(stateDirectory, "staging", runId);
  }

  get isPossible(): boolean {
    this.#isPossible ??= process.platform === "linux" && process.getuid?.() === 0 && hasCapability("SYS_ADMIN");
    return this.#isPossible;
  }

  static runIds(stateDirectory: string): Promise<string[]> {
    return readdir(join(stateDirectory, "staging")).catch(() => []);
  }

  async hold({ descriptor, stats, within }: Pinned): Promise<Result<string>> {
    if (this.#count === MOUNTS_MAX)
      return err(
        "invalid",
        `a task may mount at most ${MOUNTS_MAX} paths of its allocation; mount their folder instead`,
      );
    if (!this.isPossible)
      return err(
        "denied",
        `only a root agent on Linux can mount alloc/${within} safely; use /alloc/${within} in the container, or set volumes.enabled`,
      );
    const path = join(this.#folder, PATHS_NAME, String(this.#count));
    try {
      if (this.#count++ === 0) await this.#prepare();
      await (stats.isDirectory() ? mkdir(path) : writeFile(path, "", { flag: "wx" }));
      await run("mount", ["--no-canonicalize", "--bind", `/proc/${process.pid}/fd/${descriptor}`, path]);
      return ok(path);
    } catch (cause) {
      return err("io", `cannot mount ${within}: ${(cause as Error).message}`);
    }
  }

  /**
   * A daemon that does not see the agent's mounts would silently give the container empty files. The file below the
   * tmpfs makes such a daemon fail instead, because it can neither find nor create a path that leads through a file.
   */
  async #prepare(): Promise<void> {
    await mkdir(this.#folder, { recursive: true });
    await writeFile(join(this.#folder, PATHS_NAME), "");
    await run("mount", ["-t", "tmpfs", "-o", "size=64k,mode=755", "staging", this.#folder]);
    await mkdir(join(this.#folder, PATHS_NAME));
  }

  /**
   * Unmounts and removes the staged paths. Nothing is removed recursively, because if an unmount failed, that would
   * delete the allocation's data.
   */
  async clear(): Promise<void> {
    if (!existsSync(this.#folder)) return;
    await unmount(this.#folder);
    for (const name of await readdir(this.#folder).catch(() => [])) {
      const path = join(this.#folder, name);
      // Earlier versions staged paths directly in the folder.
      if (name !== PATHS_NAME) await unmount(path);
      await lstat(path)
        .then((stats) => (stats.isDirectory() ? rmdir(path) : unlink(path)))
        .catch(() => undefined);
    }
    await rmdir(this.#folder).catch(() => undefined);
  }
}

/** A failure is ignored, because after a reboot the path exists without its mount. */
async function unmount(path: string): Promise<void> {
  await run("umount", ["--lazy", path]).catch(() => undefined);
}

/** Explains the failure of a daemon that has met the file in place of the staged paths. Other results are unchanged. */
export function explainUnseenMounts<Value>(result: Result<Value>): Result<Value> {
  if (result.ok || !UNSEEN.test(result.failure.message)) return result;
  return err(
    "invalid",
    `the daemon does not see the agent's mounts (${result.failure.message}); if the agent runs in a container, mount its data directory with the propagation rshared`,
  );
}
