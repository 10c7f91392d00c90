import { execFile } from "node:child_process";
import { lstat, mkdir, readdir, rmdir, unlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { err, ok, type Result } from "#core/base";
import type { Pinned } from "#client/confined";
import { hasCapability } from "#client/process";

const MOUNTS_MAX = 64;
const run = promisify(execFile);

/**
 * Bind-mounts files of an allocation into the driver's folder, where no task can change their paths.
 * Otherwise a task could replace such a file with a symbolic link before the daemon mounts it, and reach any file of
 * the node.
 */
export class Staging {
  readonly #folder: string;
  #count = 0;

  constructor(stateDirectory: string, runId: string) {
    this.#folder = join(stateDirectory, "staging", runId);
  }

  static isPossible(): boolean {
    return process.platform === "linux" && process.getuid?.() === 0 && hasCapability("SYS_ADMIN");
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
    if (!Staging.isPossible())
      return err(
        "denied",
        `only a root agent on Linux can mount alloc/${within} safely; use /alloc/${within} in the container, or set volumes.enabled`,
      );
    const path = join(this.#folder, String(this.#count++));
    try {
      await mkdir(this.#folder, { recursive: true });
      await (stats.isDirectory() ? mkdir(path) : writeFile(path, "", { flag: "wx" }));
      await run("mount", ["--no-canonicalize", "--bind", `/proc/${process.pid}/fd/${descriptor}`, path]);
      return ok(path);
    } catch (cause) {
      return err("io", `cannot mount ${within}: ${(cause as Error).message}`);
    }
  }

  /**
   * Unmounts and removes the staged paths. Nothing is removed recursively, because if an unmount failed, that would
   * delete the allocation's data.
   */
  async clear(): Promise<void> {
    for (const name of await readdir(this.#folder).catch(() => [])) {
      const path = join(this.#folder, name);
      // A failure is ignored, because after a reboot the path exists without its mount.
      await run("umount", ["--lazy", path]).catch(() => undefined);
      await lstat(path)
        .then((stats) => (stats.isDirectory() ? rmdir(path) : unlink(path)))
        .catch(() => undefined);
    }
    await rmdir(this.#folder).catch(() => undefined);
  }
}
