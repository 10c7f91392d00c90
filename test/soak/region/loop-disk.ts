import { appendFileSync, mkdirSync, renameSync, rmSync, statfsSync } from "node:fs";
import { join } from "node:path";
import { isOutOfSpace } from "#server/log";
import { runProgram } from "#test/support";

const MIB = 1024 * 1024;

/** An ext4 file system in a sparse file. Unlike a tmpfs, it can become read-only while files are open for writing. */
export class LoopDisk {
  readonly #path: string;
  readonly #image: string;
  readonly #ballast: string;

  constructor(path: string) {
    this.#path = path;
    this.#image = `${path}.ext4`;
    this.#ballast = join(path, "ballast");
  }

  async create(): Promise<void> {
    mkdirSync(this.#path);
    await runProgram(["mkfs.ext4", "-q", "-b", "4096", "-m", "0", "-N", "1024", "-J", "size=4", this.#image, "64M"]);
    await this.#mount();
  }

  async fill(): Promise<void> {
    const { bavail, bsize } = statfsSync(this.#path);
    await runProgram(["fallocate", "--length", String(bavail * bsize - MIB), this.#ballast]);
    try {
      for (;;) appendFileSync(this.#ballast, Buffer.alloc(4096));
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
    }
  }

  free(): void {
    rmSync(this.#ballast);
  }

  /** Runs `work` while all writes to the disk hang, as they do while it is frozen for a backup. */
  async whileFrozen(work: () => Promise<unknown>): Promise<void> {
    await runProgram(["fsfreeze", "--freeze", this.#path]);
    try {
      await work();
    } finally {
      await runProgram(["fsfreeze", "--unfreeze", this.#path]);
    }
  }

  /** Aborts the journal, as the kernel does after an error of the device. */
  makeReadOnly(): Promise<void> {
    return runProgram(["mount", "-o", "remount,abort", this.#path]);
  }

  /**
   * Makes the disk writable again. It mounts a copy of the image, because the mount namespace of another test may keep
   * the aborted file system alive.
   */
  async makeWritable(): Promise<void> {
    await this.unmount();
    await runProgram(["cp", "--sparse=always", this.#image, `${this.#image}.new`]);
    renameSync(`${this.#image}.new`, this.#image);
    await this.#mount();
  }

  unmount(): Promise<void> {
    return runProgram(["umount", "--lazy", this.#path]);
  }

  #mount(): Promise<void> {
    return runProgram(["mount", "-o", "loop,errors=remount-ro", this.#image, this.#path]);
  }
}
