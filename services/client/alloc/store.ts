import { existsSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { err, type Logger, ok, type Result, storageHint, type TimerHandle, type Timers } from "#core/base";
import { type Allocation, hasStickyDisk } from "#core/model";
import type { AllocSnapshot } from "#core/runner";
import {
  appendChecked,
  createMissingFolder,
  overwriteChecked,
  overwriteIfItFits,
  readChecked,
  readOrSetAside,
  removeSetAside,
  setAsideIn,
  writeChecked,
} from "#client/state";
import { HookJournal } from "./hooks/journal.ts";
import { JobFiles, VERSIONS } from "./job-files.ts";
import { ProgressSync } from "./progress-sync.ts";
import { decodeJob } from "./stored-job.ts";

const ALLOCATION_SUFFIX = ".alloc.json";
const COPY_SUFFIX = ".copy.json";
const PROGRESS_SUFFIX = ".progress.json";
const ENDS_SUFFIX = ".ends.json";
const RETRY_MS = 1_000;
/** The time for which the ends of tasks are collected, so that they share the syncs of their jobs and folders. */
const SYNC_AFTER_MS = 200;
/** The maximum number of records that are appended to a progress file before the file is rewritten. */
const APPENDS_MAX = 7;
/** The number of its last events that show whether a task has ended by itself. */
const OUTCOME_EVENTS = 2;

/** The content of an allocation's file. It refers to its job by key, because many allocations share one job file. */
interface AllocationFile {
  readonly jobKey?: string;
  readonly allocation?: unknown;
}

export interface StoredAlloc {
  readonly allocation: Allocation;
  readonly progress: AllocSnapshot | undefined;
}

export interface AllocStoreOptions {
  readonly stateDirectory: string;
  readonly timers: Timers;
  readonly logger: Logger;
}

/**
 * Stores the allocations of this client on disk. The allocation as the servers sent it and its progress are in separate
 * files, because the first changes rarely and the second often. The allocation's file has a backup copy, because if it
 * were lost, the agent would kill the tasks as orphans. If the disk is full, this is logged once, and the newest
 * content is written as soon as there is room.
 */
export class AllocStore {
  readonly #directory: string;
  readonly #options: AllocStoreOptions;
  readonly #jobs: JobFiles;
  /** The newest content of files that could not be written, by path. */
  readonly #unwritten = new Map<string, unknown>();
  /** The functions to call once a deferred file has been written, by its path. */
  readonly #afterwards = new Map<string, (() => void)[]>();
  /** The number of changes that may still be appended to the progress file of each allocation. */
  readonly #appendsLeft = new Map<string, number>();
  /** The number of ended tasks in the file of each allocation's ends. */
  readonly #endCounts = new Map<string, number>();
  /** The newest allocations and their progress, by id. They are written again if their folder is deleted. */
  readonly #allocations = new Map<string, Allocation>();
  readonly #progress = new Map<string, AllocSnapshot>();
  readonly #sync: ProgressSync;
  readonly #awaitingSync = new Set<string>();
  #syncTimer: TimerHandle | undefined;
  #retry: TimerHandle | undefined;
  #isClosed = false;

  constructor(options: AllocStoreOptions) {
    this.#options = options;
    this.#directory = join(options.stateDirectory, "allocs");
    mkdirSync(this.#directory, { recursive: true, mode: 0o700 });
    this.#sync = new ProgressSync(this.#directory, options);
    this.#jobs = new JobFiles(options.stateDirectory, options.logger, (path, body) => this.#write(path, body));
  }

  writeAllocation(allocation: Allocation): void {
    this.#allocations.set(allocation.id, allocation);
    const { job, ...rest } = allocation;
    const kept = job ? this.#jobs.keep(allocation.id, job) : undefined;
    const body = { jobKey: kept?.key, allocation: { ...rest, job: null } };
    for (const suffix of [COPY_SUFFIX, ALLOCATION_SUFFIX]) {
      const path = this.#path(allocation.id, suffix);
      // Defer the write until the job is on disk. The next agent could not use an allocation whose job is missing, but
      // it can still use the previous version of this file.
      if (kept?.isStored === false) this.#defer(path, body);
      else this.#write(path, body);
    }
  }

  /**
   * Stores the progress of an allocation, usually by appending to its file. Final progress that the file already
   * contains is not written again, because a power failure during that write could damage the synced file.
   */
  writeProgress(allocId: string, progress: AllocSnapshot, isFinal = false): void {
    const path = this.#path(allocId, PROGRESS_SUFFIX);
    this.#progress.set(allocId, progress);
    this.#writeEnds(allocId, progress);
    if (this.#endCounts.get(allocId)) this.#syncSoon(allocId);
    if (isFinal && !this.#unwritten.has(path) && contains(path, progress)) return;
    this.#sync.changed(path);
    const left = this.#appendsLeft.get(allocId) ?? 0;
    if (left > 0 && appendChecked(path, VERSIONS.current, progress)) this.#appendsLeft.set(allocId, left - 1);
    else this.#appendsLeft.set(allocId, this.#write(path, progress) ? APPENDS_MAX : 0);
    if (this.#unwritten.has(path) && isInterrupting(progress)) writeOnFullDisk(path, progress);
    // On a full disk, the files may not exist yet, and their sync would only add a second error to the log.
    if (this.isStored(allocId) && isCostlyToLose(this.#allocations.get(allocId), progress)) this.#syncSoon(allocId);
  }

  /** Stores progress for a caller that cannot wait for free space. On a full disk, the file is overwritten in place. */
  replaceProgress(allocId: string, progress: AllocSnapshot): Result<void> {
    const path = this.#path(allocId, PROGRESS_SUFFIX);
    this.#progress.set(allocId, progress);
    const written = writeChecked(path, VERSIONS.current, progress);
    if (written.ok || overwriteChecked(path, VERSIONS.current, progress)) return ok(undefined);
    return err("io", written.failure.message, { hint: `${storageHint(written.failure.message)}, and try again` });
  }

  /**
   * Keeps a copy of the progress of ended tasks. The others are found through their runs if the progress is lost, but an
   * ended task has no run and would start again.
   */
  #writeEnds(allocId: string, progress: AllocSnapshot): void {
    const ended = Object.entries(progress.tasks).filter(([, { phase }]) => phase === "dead");
    if (ended.length === (this.#endCounts.get(allocId) ?? 0)) return;
    const ends: AllocSnapshot = { ...progress, tasks: Object.fromEntries(ended) };
    this.#endCounts.set(allocId, ended.length);
    this.#write(this.#path(allocId, ENDS_SUFFIX), ends);
  }

  /** An end cannot wait for the sync before its report, because reports are held back while no server answers. */
  #syncSoon(allocId: string): void {
    if (this.#isClosed) return;
    this.#awaitingSync.add(allocId);
    this.#syncTimer ??= this.#options.timers.after(SYNC_AFTER_MS, () => this.#syncAwaiting());
  }

  #syncAwaiting(): void {
    this.#syncTimer?.cancel();
    this.#syncTimer = undefined;
    void this.syncProgress([...this.#awaitingSync]);
    this.#awaitingSync.clear();
  }

  /**
   * Resolves when the progress of these allocations would survive a power failure, or the disk has failed to sync it.
   * The allocations and their jobs are synced too, because the next agent cannot use the progress without them.
   */
  syncProgress(allocIds: readonly string[]): Promise<void> {
    const own = allocIds.flatMap((id) => [this.#path(id, ALLOCATION_SUFFIX), this.#path(id, PROGRESS_SUFFIX)]);
    return this.#sync.sync([...this.#jobs.pathsOf(allocIds), ...own]);
  }

  /**
   * Whether everything about an allocation is on disk. If it is not, the next agent would not recognize its tasks, and
   * would kill and restart them.
   */
  isStored(allocId: string): boolean {
    const path = this.#path(allocId, ALLOCATION_SUFFIX);
    const isKnown = !this.#unwritten.has(path) || existsSync(path);
    return isKnown && !this.#unwritten.has(this.#path(allocId, PROGRESS_SUFFIX));
  }

  /** Calls `act` as soon as the newest progress of an allocation is on disk, which is usually at once. */
  afterProgress(allocId: string, act: () => void): void {
    const path = this.#path(allocId, PROGRESS_SUFFIX);
    if (!this.#unwritten.has(path)) return act();
    this.#afterwards.set(path, [...(this.#afterwards.get(path) ?? []), act]);
  }

  /** Stops all writing. From now on, the files belong to the next agent. */
  close(): void {
    this.#isClosed = true;
    this.#retry?.cancel();
    this.#syncAwaiting();
  }

  /**
   * Removes the files of an allocation. The copy goes first, because the next agent would restore the allocation from it.
   * The progress goes last, because that agent would run an allocation without progress again.
   */
  remove(allocId: string): void {
    this.#allocations.delete(allocId);
    this.#progress.delete(allocId);
    this.#appendsLeft.delete(allocId);
    this.#endCounts.delete(allocId);
    this.#awaitingSync.delete(allocId);
    for (const suffix of [COPY_SUFFIX, ALLOCATION_SUFFIX, ENDS_SUFFIX, PROGRESS_SUFFIX]) {
      const path = this.#path(allocId, suffix);
      rmSync(path, { force: true });
      removeSetAside(path);
      this.#settle(path);
    }
    removeSetAside(HookJournal.pathOf(this.#options.stateDirectory, allocId));
    for (const path of this.#jobs.release(allocId)) this.#settle(path);
  }

  /**
   * Reads all stored allocations. Damaged files are set aside. If a file was written by another version of Drover, this
   * fails, because ignoring the file would kill tasks that only the other version can manage.
   */
  readAll(): Result<readonly StoredAlloc[]> {
    const stored: StoredAlloc[] = [];
    const names = readdirSync(this.#directory).map((name) => name.replace(COPY_SUFFIX, ALLOCATION_SUFFIX));
    const allocationNames = new Set(names.filter((name) => name.endsWith(ALLOCATION_SUFFIX)));
    this.#finishRemovals(allocationNames);
    for (const name of allocationNames) {
      const allocation = this.#readAllocation(name);
      if (!allocation.ok) return allocation;
      const allocId = name.slice(0, -ALLOCATION_SUFFIX.length);
      const progress = this.#readProgress(allocId);
      if (!progress.ok) return progress;
      if (allocation.value === undefined) continue;
      const decoded = this.#withJob(allocId, allocation.value);
      if (!decoded.ok) return decoded;
      if (!decoded.value) continue;
      this.#allocations.set(allocId, decoded.value);
      if (progress.value) this.#progress.set(allocId, progress.value as AllocSnapshot);
      stored.push({ allocation: decoded.value, progress: progress.value as AllocSnapshot | undefined });
    }
    this.#jobs.removeUnused();
    return ok(stored);
  }

  /** Reads the progress of an allocation, or only that of its ended tasks if the file is damaged or missing. */
  #readProgress(allocId: string): Result<unknown> {
    const read = (suffix: string) => readOrSetAside(this.#path(allocId, suffix), VERSIONS, this.#options.logger);
    const progress = read(PROGRESS_SUFFIX);
    if (!progress.ok || progress.value !== undefined) return progress;
    const ends = read(ENDS_SUFFIX);
    if (ends.ok && ends.value !== undefined) this.#write(this.#path(allocId, PROGRESS_SUFFIX), ends.value);
    return ends;
  }

  /** Returns a stored allocation with its job, or undefined if the job is lost. */
  #withJob(allocId: string, body: unknown): Result<Allocation | undefined> {
    const { jobKey, allocation } = body as AllocationFile;
    const stored = (allocation ?? body) as Allocation;
    if (jobKey === undefined) return ok({ ...stored, job: stored.job && decodeJob(stored.job) });
    const job = this.#jobs.read(allocId, jobKey);
    return job.ok ? ok(job.value && { ...stored, job: job.value }) : job;
  }

  /** Reads the file of an allocation, or its backup copy if the file is damaged or missing. */
  #readAllocation(name: string): Result<unknown> {
    const path = join(this.#directory, name);
    const read = readOrSetAside(path, VERSIONS, this.#options.logger);
    if (!read.ok || read.value !== undefined) return read;
    const copy = readOrSetAside(path.replace(ALLOCATION_SUFFIX, COPY_SUFFIX), VERSIONS, this.#options.logger);
    if (copy.ok && copy.value !== undefined) this.#write(path, copy.value);
    return copy;
  }

  /** Removes the remaining files of allocations that an earlier agent has lost, or was removing when it was killed. */
  #finishRemovals(allocationNames: ReadonlySet<string>): void {
    const isGone = (name: string): boolean => !allocationNames.has(name.replace(/\..*/, ALLOCATION_SUFFIX));
    for (const folder of [this.#directory, HookJournal.folderIn(this.#options.stateDirectory)])
      for (const name of setAsideIn(folder).filter(isGone)) removeSetAside(join(folder, name));
    for (const name of readdirSync(this.#directory)) {
      const isProgress = name.endsWith(PROGRESS_SUFFIX) || name.endsWith(ENDS_SUFFIX);
      const isLeft = isProgress && isGone(name);
      // A `.new` file is an incomplete write of an agent that was killed.
      if (isLeft || name.endsWith(".new")) rmSync(join(this.#directory, name), { force: true });
    }
  }

  /** Writes a file. If that fails, it is written later, and the result is false. */
  #write(path: string, body: unknown): boolean {
    const written = writeChecked(path, VERSIONS.current, body);
    if (!written.ok && this.#restoreFolders()) return this.#write(path, body);
    if (written.ok) this.#settle(path);
    else this.#defer(path, body);
    if (written.ok || this.#retry !== undefined || this.#isClosed) return written.ok;
    this.#options.logger.log("error", `the state of allocations cannot be written: ${written.failure.message}`, {
      hint: `${storageHint(written.failure.message)}; the tasks keep running, and the agent will try again`,
    });
    this.#retryLater();
    return false;
  }

  /**
   * Restores folders that were deleted, and returns whether there were any. An empty folder would not be enough, because
   * the next agent would kill the running tasks as orphans.
   */
  #restoreFolders(): boolean {
    if (this.#isClosed) return false;
    const created = [createMissingFolder(this.#directory), this.#jobs.recreateFolder()];
    if (!created.includes(true)) return false;
    const { logger, stateDirectory } = this.#options;
    logger.log("warn", `the state of allocations in ${stateDirectory} was deleted, so the agent writes it again`);
    this.#appendsLeft.clear();
    this.#endCounts.clear();
    for (const [allocId, allocation] of this.#allocations) {
      this.writeAllocation(allocation);
      const progress = this.#progress.get(allocId);
      if (progress) this.writeProgress(allocId, progress);
    }
    return true;
  }

  /**
   * Remembers a file that must be written later. Files are retried in the order of these calls, so a job comes before
   * its allocations.
   */
  #defer(path: string, body: unknown): void {
    this.#unwritten.delete(path);
    this.#unwritten.set(path, body);
  }

  /** Notes that a file has been written or removed, and runs the callbacks that waited for it. */
  #settle(path: string): void {
    this.#sync.changed(path);
    if (!this.#unwritten.delete(path)) return;
    const actions = this.#afterwards.get(path) ?? [];
    this.#afterwards.delete(path);
    for (const act of actions) act();
  }

  #retryLater(): void {
    this.#retry = this.#options.timers.after(RETRY_MS, () => {
      this.#restoreFolders();
      for (const [path, body] of this.#unwritten) {
        if (!writeChecked(path, VERSIONS.current, body).ok) return this.#retryLater();
        this.#settle(path);
      }
      this.#retry = undefined;
      this.#options.logger.log("info", "the state of allocations is written again");
    });
  }

  #path(allocId: string, suffix: string): string {
    return join(this.#directory, `${allocId}${suffix}`);
  }
}

/**
 * The system writes renames and removals to the disk long before the contents of files. After a power failure, the data of
 * a sticky disk would be in a folder that no allocation claims, or older progress would name a run that is gone.
 */
function isCostlyToLose(allocation: Allocation | undefined, { tasks }: AllocSnapshot): boolean {
  const group = allocation?.job?.taskGroups?.find(({ name }) => name === allocation.taskGroup);
  if (group && hasStickyDisk(group)) return true;
  return Object.values(tasks).some(({ state }) => state.restarts > 0 || state.paused !== "");
}

function isInterrupting({ isStopping, tasks }: AllocSnapshot): boolean {
  return (
    isStopping || Object.values(tasks).some((task) => task.isEnding || task.isRestartAsked || task.phase === "killing")
  );
}

/**
 * Stores progress on a full disk, if necessary without most events. A kill does not wait for free space, and the next
 * agent would otherwise take the clean exit of an interrupted task for the end of its work.
 */
function writeOnFullDisk(path: string, progress: AllocSnapshot): void {
  if (overwriteIfItFits(path, VERSIONS.current, progress)) return;
  const tasks = Object.entries(progress.tasks).map(([name, task]) => {
    const events = task.phase === "dead" ? task.state.events?.slice(-OUTCOME_EVENTS) : [];
    return [name, { ...task, state: { ...task.state, events } }] as const;
  });
  overwriteIfItFits(path, VERSIONS.current, { ...progress, tasks: Object.fromEntries(tasks) });
}

function contains(path: string, body: unknown): boolean {
  const read = readChecked(path, VERSIONS);
  return read.ok && JSON.stringify(read.value?.body) === JSON.stringify(body);
}

/**
 * Returns the stored allocations by id, without their jobs. It changes no file, so it is safe beside a running agent. A
 * file that cannot be read is shown as an error.
 */
export function inspectAllocations(stateDirectory: string): Record<string, object> {
  const directory = join(stateDirectory, "allocs");
  const read = (name: string): unknown => {
    const file = readChecked(join(directory, name), VERSIONS);
    return file.ok ? (file.value?.body ?? null) : { error: file.failure.message };
  };
  const names = readdirSync(directory).filter((name) => name.endsWith(ALLOCATION_SUFFIX));
  const entries = names.toSorted().map((name): [string, object] => {
    const [id, file] = [name.slice(0, -ALLOCATION_SUFFIX.length), read(name) as AllocationFile | null];
    return [id, { Alloc: file?.allocation ?? file, Progress: read(id + PROGRESS_SUFFIX) }];
  });
  return Object.fromEntries(entries);
}
