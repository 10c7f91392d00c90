import { existsSync, readdirSync } from "node:fs";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type Clock, failureOf, type Logger, orThrow } from "#core/base";
import type { KeptAllocation } from "#core/model";
import { readChecked, writeChecked } from "#client/state";
import { AllocFiles } from "./alloc-files.ts";
import { LOG_FOLDER } from "./follow-logs.ts";
import { type LogFile, logFiles } from "./log-pages.ts";

/** The maximum number of allocations whose logs a node keeps, however small they are. */
const KEPT_MAX = 10_000;
const VERSIONS = { current: 1, oldest: 1 };
/** This file is written last and removed first. A folder without it was left by an agent that was killed. */
const RECORD = "allocation.json";

export interface KeptLogsOptions {
  readonly directory: string;
  /** The maximum total size of the kept logs. If it is 0, none are kept. */
  readonly maxBytes: number;
  readonly maxAgeMs: number;
  readonly clock: Pick<Clock, "nowMs">;
  readonly logger: Pick<Logger, "log">;
}

interface Kept {
  readonly allocation: KeptAllocation;
  readonly sizeBytes: number;
  readonly keptAtMs: number;
}

/**
 * Keeps the logs of garbage-collected allocations, and removes the oldest when the size or age limit is exceeded. The
 * files are copied and not moved, because an original could be a link, or a process of the task could still write to
 * it.
 */
export class KeptLogs {
  readonly #options: KeptLogsOptions;
  /** The kept logs by allocation ID, oldest first. */
  readonly #kept = new Map<string, Kept>();
  #sizeBytes = 0;
  #work: Promise<void> = Promise.resolve();

  constructor(options: KeptLogsOptions) {
    this.#options = options;
    void this.#inTurn("read the kept logs", () => this.#load());
  }

  get all(): KeptAllocation[] {
    return [...this.#kept.values()].map(({ allocation }) => allocation);
  }

  /** Finds the kept logs of an allocation. `root` has the same layout as the directory of an allocation. */
  find(allocId: string): { readonly allocation: KeptAllocation; readonly root: string } | undefined {
    const kept = this.#kept.get(allocId);
    return kept && { allocation: kept.allocation, root: this.#rootOf(allocId) };
  }

  /**
   * Copies the logs out of the directory of an allocation. A failure is only logged, so that garbage collection can
   * still free a full disk.
   */
  keep(allocation: KeptAllocation, source: string): Promise<void> {
    return this.#inTurn(`keep the logs of ${allocation.id}`, async () => {
      if (this.#options.maxBytes <= 0 || this.#kept.has(allocation.id)) return;
      try {
        await this.#copy(allocation, source);
      } catch (error) {
        await this.#remove(allocation.id);
        throw error;
      }
    });
  }

  removeExpired(): Promise<void> {
    return this.#inTurn("remove kept logs", () => this.#makeRoom(0));
  }

  #inTurn(purpose: string, work: () => Promise<void>): Promise<void> {
    const { logger, directory } = this.#options;
    this.#work = this.#work
      .then(work)
      .catch((error: unknown) => logger.log("warn", `cannot ${purpose} in ${directory}: ${failureOf(error).message}`));
    return this.#work;
  }

  async #load(): Promise<void> {
    const { directory } = this.#options;
    const ids = existsSync(directory) ? readdirSync(directory) : [];
    const records = ids.map((id) => readChecked(join(directory, id, RECORD), VERSIONS));
    const found = records.flatMap((record) => (record.ok && record.value ? [record.value.body as Kept] : []));
    for (const kept of found.toSorted((left, right) => left.keptAtMs - right.keptAtMs)) this.#add(kept);
    for (const id of ids) if (!this.#kept.has(id)) await this.#remove(id);
    await this.#makeRoom(0);
  }

  async #copy(allocation: KeptAllocation, source: string): Promise<void> {
    const sizes = await newestFiles(source, allocation.tasks ?? [], this.#options.maxBytes);
    if (sizes.size === 0) return;
    const sizeBytes = [...sizes.values()].reduce((sum, size) => sum + size);
    await this.#makeRoom(sizeBytes);
    const root = this.#rootOf(allocation.id);
    await mkdir(join(root, LOG_FOLDER), { recursive: true, mode: 0o700 });
    for (const [path, size] of sizes) {
      const content = await new AllocFiles(source).read(path, 0, size);
      if (content.ok) await writeFile(join(root, path), content.value);
    }
    const kept: Kept = { allocation, sizeBytes, keptAtMs: this.#options.clock.nowMs() };
    orThrow(writeChecked(join(root, RECORD), VERSIONS.current, kept));
    this.#add(kept);
  }

  async #makeRoom(neededBytes: number): Promise<void> {
    const { maxBytes, maxAgeMs, clock } = this.#options;
    for (const [id, { keptAtMs }] of this.#kept) {
      const hasRoom = this.#sizeBytes + neededBytes <= maxBytes && this.#kept.size < KEPT_MAX;
      if (hasRoom && clock.nowMs() - keptAtMs < maxAgeMs) return;
      await this.#remove(id);
    }
  }

  #add(kept: Kept): void {
    this.#kept.set(kept.allocation.id, kept);
    this.#sizeBytes += kept.sizeBytes;
  }

  async #remove(allocId: string): Promise<void> {
    this.#sizeBytes -= this.#kept.get(allocId)?.sizeBytes ?? 0;
    this.#kept.delete(allocId);
    await rm(join(this.#rootOf(allocId), RECORD), { force: true });
    await rm(this.#rootOf(allocId), { recursive: true, force: true });
  }

  #rootOf(allocId: string): string {
    return join(this.#options.directory, allocId);
  }
}

/** Chooses the newest log files that fit into `maxBytes`, with their time marks. Returns a map from path to size. */
async function newestFiles(root: string, tasks: readonly string[], maxBytes: number): Promise<Map<string, number>> {
  const prefixes = tasks.flatMap((task) => [`${task}.stdout`, `${task}.stderr`]);
  const files: LogFile[] = [];
  for (const prefix of prefixes) files.push(...(await logFiles({ root, prefix })));
  const sizes = new Map<string, number>();
  let room = maxBytes;
  for (const file of files.toSorted((left, right) => right.modifiedMs - left.modifiedMs || right.index - left.index)) {
    if (file.sizeBytes === 0 || file.sizeBytes + file.marksBytes > room) continue;
    room -= file.sizeBytes + file.marksBytes;
    sizes.set(file.path, file.sizeBytes).set(file.marksPath, file.marksBytes);
  }
  return sizes;
}
