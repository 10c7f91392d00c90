import { err, ok, type Result, type Timers } from "#core/base";
import type { Job, PlanAnnotations } from "#core/model";
import { encodedJob } from "#core/rpc";
import { BoundedProcess, type ProcessLimits, type ProcessWork } from "./bounded-process.ts";
import { type CompareRequest, differencesOf } from "./compare-text.ts";

const COMPARE_MS = 10_000;
const WAITING_MAX = 32;
/**
 * If the jobs together have more bytes than this, they are compared in a separate process. Comparing takes about 1 ms for every
 * 1,500 bytes.
 */
const SMALL_BYTES = 15_000;

const limits: ProcessLimits = { timeMs: COMPARE_MS, oldHeapMib: 448, youngHeapMib: 64, waiting: WAITING_MAX };

const work: ProcessWork<Result<string>> = {
  entry: "services/server/jobs/compare-worker.js",
  waiting: "large jobs are waiting to be compared",
  broken: "the jobs could not be compared",
  tooCostly: (limit) =>
    err(
      "too_large",
      `comparing these jobs takes ${limit === "time" ? "longer than 10 s" : "more than 512 MiB of memory"}`,
      { hint: "ask without their differences" },
    ),
};

/** Compares versions of jobs. Large ones are compared in a separate process, so that the server stays responsive. */
export class JobComparer {
  readonly #process: BoundedProcess<CompareRequest, Result<string>>;

  constructor(timers: Timers) {
    this.#process = new BoundedProcess(work, limits, timers);
  }

  /** Returns the differences of each pair as a JSON list. */
  async compare(
    pairs: readonly (readonly [old: Job | null, current: Job])[],
    annotations: PlanAnnotations | null = null,
  ): Promise<Result<string>> {
    const jobs = [...new Set(pairs.flat().filter((job) => job !== null))];
    const encoded: Uint8Array[] = [];
    for (const job of jobs) {
      encoded.push(encodedJob(job));
      // Yield to other requests after each large job, because encoding one takes up to 0.1 s.
      if (bytesOf(encoded) > SMALL_BYTES) await new Promise((resolve) => setImmediate(resolve));
    }
    if (bytesOf(encoded) <= SMALL_BYTES) return ok(differencesOf(pairs, annotations));
    const positions = new Map(jobs.map((job, at) => [job, at]));
    const request: CompareRequest = {
      jobs: encoded,
      pairs: pairs.map(([old, current]) => [old ? positions.get(old) : undefined, positions.get(current) ?? 0]),
      annotations,
    };
    const answered = await this.#process.ask(request, pairs[0]?.[1].namespace ?? "");
    return answered.ok ? answered.value : answered;
  }

  close(): Promise<void> {
    return this.#process.close();
  }
}

function bytesOf(encoded: readonly Uint8Array[]): number {
  return encoded.reduce((sum, { length }) => sum + length, 0);
}
