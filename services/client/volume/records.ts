import { existsSync, mkdirSync, readdirSync } from "node:fs";
import { open, rm } from "node:fs/promises";
import { join } from "node:path";
import { type Logger, ok, type Result } from "#core/base";
import { HostVolume } from "#core/model";
import { empty } from "#core/schema";
import { readOrSetAside, writeChecked } from "#client/state";

const VERSIONS = { current: 1, oldest: 1 };
const SUFFIX = ".json";

/** Remembers the dynamic volumes of a node on disk, with one file for each. */
export class VolumeRecords {
  readonly #folder: string;
  readonly #byName = new Map<string, HostVolume>();

  constructor(stateDirectory: string) {
    this.#folder = join(stateDirectory, "volumes");
  }

  load(logger: Logger): Result<void> {
    const files = existsSync(this.#folder) ? readdirSync(this.#folder) : [];
    for (const file of files.filter((name) => name.endsWith(SUFFIX))) {
      const read = readOrSetAside(join(this.#folder, file), VERSIONS, logger);
      if (!read.ok) return read;
      if (read.value === undefined) continue;
      const volume = empty(HostVolume, read.value as Partial<HostVolume>);
      this.#byName.set(volume.name, volume);
    }
    return ok(undefined);
  }

  /** All volumes, sorted by name. If the order differed after a restart, the servers would take that for a change. */
  get all(): HostVolume[] {
    return [...this.#byName.values()].sort((one, other) => (one.name < other.name ? -1 : 1));
  }

  named(name: string): HostVolume | undefined {
    return this.#byName.get(name);
  }

  /**
   * Writes a record and syncs it. Other state files are not synced, because they describe tasks, which do not survive a
   * power failure. Volumes do.
   */
  async put(volume: HostVolume): Promise<Result<void>> {
    mkdirSync(this.#folder, { recursive: true, mode: 0o700 });
    const written = writeChecked(this.#pathOf(volume), VERSIONS.current, volume);
    if (!written.ok) return written;
    this.#byName.set(volume.name, volume);
    await flush(this.#pathOf(volume));
    return ok(await flush(this.#folder));
  }

  async remove(volume: HostVolume): Promise<void> {
    this.#byName.delete(volume.name);
    await rm(this.#pathOf(volume), { force: true });
    await flush(this.#folder);
  }

  #pathOf({ id }: HostVolume): string {
    return join(this.#folder, id + SUFFIX);
  }
}

async function flush(path: string): Promise<void> {
  const handle = await open(path, "r");
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}
