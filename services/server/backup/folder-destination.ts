import { mkdir, open, readdir, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Destination } from "./schedule.ts";
import type { ScratchFile } from "./scratch-file.ts";

const UNFINISHED = ".unfinished";

export class FolderDestination implements Destination {
  readonly isLocal = true;
  readonly #folder: string;

  constructor(folder: string) {
    this.#folder = folder;
  }

  get description(): string {
    return this.#folder;
  }

  /** Lists the stored snapshots, and removes the partial files of writes that a crash has interrupted. */
  async list(prefix: string): Promise<string[]> {
    await mkdir(this.#folder, { recursive: true, mode: 0o700 });
    const names = (await readdir(this.#folder)).filter((name) => name.startsWith(prefix));
    for (const name of names) if (name.endsWith(UNFINISHED)) await this.remove(name);
    return names.filter((name) => !name.endsWith(UNFINISHED));
  }

  async put(name: string, archive: ScratchFile, signal: AbortSignal): Promise<void> {
    const path = join(this.#folder, name);
    await using file = await open(path + UNFINISHED, "wx", 0o600);
    try {
      await writeFile(file, archive.read(), { signal });
      await file.sync();
      await rename(path + UNFINISHED, path);
    } finally {
      await this.remove(name + UNFINISHED);
    }
    await using folder = await open(this.#folder);
    await folder.sync();
  }

  remove(name: string): Promise<void> {
    return rm(join(this.#folder, name), { force: true });
  }
}
