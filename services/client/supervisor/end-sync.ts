import { dirname } from "node:path";
import { allocationFilesOf, syncInBackground } from "#client/state";
import { runPlaces, type SupervisorPlaces } from "./places.ts";

/** The time that a connected agent has to release an ended run. It may be paused. */
const TAKE_OVER_MS = 1_000;
/** The time after a release in which the agent may not have synced the end yet. */
const AGENT_SYNC_MS = 5_000;
/** The maximum number of ends that share the syncs of their jobs and folders. */
const ENDS_MAX = 32;

type Places = Pick<SupervisorPlaces, "directory" | "runs">;

/**
 * Makes the ends of runs survive a power failure if no agent does. It syncs one file at a time, because the output of
 * tasks needs the same few threads.
 */
export class EndSync {
  readonly #places: Places;
  /** The ended runs, each with the time from which it must be synced. */
  readonly #waiting = new Map<string, number>();
  /** The released runs, each with the time by which the agent should have synced it. */
  readonly #released = new Map<string, number>();
  #isBusy = false;

  constructor(places: Places) {
    this.#places = places;
  }

  get isBusy(): boolean {
    return this.#isBusy;
  }

  ended(runId: string): void {
    this.#waiting.set(runId, performance.now() + TAKE_OVER_MS);
  }

  released(runId: string): void {
    this.#waiting.delete(runId);
    this.#released.set(runId, performance.now() + AGENT_SYNC_MS);
  }

  /** Syncs the ends that are due. Without an agent, that is all of them, including those that it has just released. */
  async advance({ hasAgent }: { readonly hasAgent: boolean }): Promise<void> {
    for (const [runId, untilMs] of this.#released) if (untilMs < performance.now()) this.#released.delete(runId);
    if (!hasAgent) {
      for (const runId of [...this.#waiting.keys(), ...this.#released.keys()]) this.#waiting.set(runId, 0);
      this.#released.clear();
    }
    if (this.#isBusy) return;
    this.#isBusy = true;
    for (let due = this.#takeDue(); due.length > 0; due = this.#takeDue()) await this.#sync(due);
    this.#isBusy = false;
  }

  #takeDue(): string[] {
    const nowMs = performance.now();
    const due = [...this.#waiting].flatMap(([runId, dueMs]) => (dueMs <= nowMs ? runId : [])).slice(0, ENDS_MAX);
    for (const runId of due) this.#waiting.delete(runId);
    return due;
  }

  async #sync(runIds: readonly string[]): Promise<void> {
    const { directory, runs } = this.#places;
    const files: string[] = [];
    for (const runId of runIds) {
      const { record, exit } = runPlaces(runs, runId);
      // The status comes last, because without the progress, an interrupted task could look as if it had finished.
      files.push(...(await allocationFilesOf(dirname(directory), runId)), record, exit);
    }
    let problem: string | undefined;
    for (const path of new Set([...files, ...files.map(dirname), directory, dirname(directory)])) {
      const error = await syncInBackground(path);
      if (error && error.code !== "ENOENT") problem ??= `cannot sync ${path}: ${error.message}`;
    }
    if (problem !== undefined)
      process.stderr.write(`${problem}; check the disk, because finished tasks may run again after a power failure\n`);
  }
}
