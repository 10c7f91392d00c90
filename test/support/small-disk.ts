import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** A disk in memory that a test can fill up. */
export class SmallDisk {
  readonly path: string;
  readonly #ballast: string[] = [];

  private constructor(path: string) {
    this.path = path;
  }

  /** Mounts the disk. Returns the reason if that fails, for example because the process is not root. */
  static mount(path: string, sizeMib: number): SmallDisk | string {
    mkdirSync(path, { recursive: true });
    const { status, stderr, error } = spawnSync("mount", ["-t", "tmpfs", "-o", `size=${sizeMib}m`, "tmpfs", path]);
    return status === 0 ? new SmallDisk(path) : (error?.message ?? stderr.toString().trim());
  }

  /** Uses up all free space. */
  fill(): void {
    const { bavail, bsize } = statfsSync(this.path);
    const file = join(this.path, `ballast-${this.#ballast.length}`);
    this.#ballast.push(file);
    writeFileSync(file, Buffer.alloc(bavail * bsize));
  }

  /** Limits the number of files to the current one, and returns a function that lifts the limit again. */
  useUpInodes(): () => void {
    const { files, ffree } = statfsSync(this.path);
    const limit = (count: number) => void execFileSync("mount", ["-o", `remount,nr_inodes=${count}`, this.path]);
    limit(files - ffree);
    return () => limit(files);
  }

  /** Frees the space that `fill` has used. */
  free(): void {
    for (const file of this.#ballast.splice(0)) rmSync(file);
  }

  unmount(): void {
    const { status, stderr } = spawnSync("umount", [this.path]);
    if (status !== 0) throw new Error(stderr.toString().trim());
  }
}
