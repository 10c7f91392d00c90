import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { type Logger, ok, type Result } from "#core/base";
import type { Job } from "#core/model";
import { createMissingFolder, readOrSetAside, removeSetAside } from "#client/state";
import { decodeJob, encodeJob } from "./stored-job.ts";

/** The format versions of the state files for allocations and jobs. In version 1, an allocation contained its job. */
export const VERSIONS = { current: 2, oldest: 1 };
/** Each job is written to two files, because one damaged file would otherwise affect all its allocations here. */
const SUFFIXES = [".copy.json", ".job.json"];

/**
 * Stores each version of a job once, however many of its allocations run here. With a copy in the file of each allocation,
 * an agent with 1,000 allocations of a job of 900 KB would need a minute to read them, and the servers would consider the
 * node lost.
 */
export class JobFiles {
  readonly #directory: string;
  readonly #logger: Logger;
  readonly #write: (path: string, body: unknown) => boolean;
  readonly #keys = new WeakMap<Job, string>();
  readonly #stored = new Set<string>();
  readonly #jobs = new Map<string, Job>();
  /** The allocations that have used each job since the start of this agent. */
  readonly #users = new Map<string, Set<string>>();

  constructor(stateDirectory: string, logger: Logger, write: (path: string, body: unknown) => boolean) {
    this.#directory = join(stateDirectory, "jobs");
    this.#logger = logger;
    this.#write = write;
    mkdirSync(this.#directory, { recursive: true, mode: 0o700 });
  }

  /** Creates the folder again if it was deleted, and returns whether it did. `keep` then writes each job again. */
  recreateFolder(): boolean {
    const isNew = createMissingFolder(this.#directory);
    if (isNew) this.#stored.clear();
    return isNew;
  }

  /** Stores the job of an allocation. Returns its key, and whether it is on disk. */
  keep(allocId: string, job: Job): { readonly key: string; readonly isStored: boolean } {
    const known = this.#keys.get(job);
    if (known !== undefined && this.#stored.has(known)) return this.#use(known, allocId);
    const body = encodeJob(job);
    const key = known ?? createHash("sha256").update(JSON.stringify(body)).digest("hex").slice(0, 32);
    this.#keys.set(job, key);
    if (!this.#stored.has(key)) {
      // The second file is tried even if the first fails, because a write that was never attempted is not retried
      // later.
      const written = this.#paths(key).map((path) => this.#write(path, body));
      if (written.every(Boolean)) this.#stored.add(key);
    }
    return this.#use(key, allocId);
  }

  /** Reads a job, or its copy if the file is damaged. All allocations get the same object. */
  read(allocId: string, key: string): Result<Job | undefined> {
    for (const path of this.#jobs.has(key) ? [] : this.#paths(key).toReversed()) {
      const read = readOrSetAside(path, VERSIONS, this.#logger);
      if (!read.ok) return read;
      if (read.value === undefined) continue;
      const job = decodeJob(read.value);
      this.#jobs.set(key, job);
      this.#keys.set(job, key);
      break;
    }
    const job = this.#jobs.get(key);
    if (job) this.#use(key, allocId);
    return ok(job);
  }

  /** Returns the files from which the next agent would read the jobs of these allocations. */
  pathsOf(allocIds: readonly string[]): string[] {
    const used = [...this.#users].filter(([, users]) => allocIds.some((allocId) => users.has(allocId)));
    return used.flatMap(([key]) => this.#paths(key).findLast(existsSync) ?? []);
  }

  /** Removes the jobs that no allocation has used. Call this when all allocations have been read. */
  removeUnused(): void {
    this.#jobs.clear();
    for (const name of readdirSync(this.#directory))
      if (!this.#users.has(name.slice(0, name.indexOf(".")))) rmSync(join(this.#directory, name), { force: true });
  }

  /** Removes the jobs that only this allocation has used. Returns the paths of the removed files. */
  release(allocId: string): readonly string[] {
    const removed: string[] = [];
    for (const [key, users] of this.#users) {
      if (!users.delete(allocId) || users.size > 0) continue;
      this.#users.delete(key);
      this.#stored.delete(key);
      removed.push(...this.#paths(key));
    }
    for (const path of removed) {
      rmSync(path, { force: true });
      removeSetAside(path);
    }
    return removed;
  }

  #use(key: string, allocId: string): { readonly key: string; readonly isStored: boolean } {
    const users = this.#users.get(key) ?? new Set();
    this.#users.set(key, users.add(allocId));
    return { key, isStored: this.#stored.has(key) };
  }

  #paths(key: string): string[] {
    return SUFFIXES.map((suffix) => join(this.#directory, key + suffix));
  }
}
