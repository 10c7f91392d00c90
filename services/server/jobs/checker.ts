import { err, type Result, type Timers } from "#core/base";
import { BoundedProcess, type ProcessLimits, type ProcessWork } from "./bounded-process.ts";
import type { CheckedJob, CheckRequest } from "./check-text.ts";

const CHECK_MS = 10_000;
const WAITING_MAX = 32;

const limits: ProcessLimits = { timeMs: CHECK_MS, oldHeapMib: 448, youngHeapMib: 64, waiting: WAITING_MAX };

const work: ProcessWork<Result<CheckedJob>> = {
  entry: "services/server/jobs/check-worker.js",
  waiting: "large jobs are waiting to be checked",
  broken: "the job could not be checked",
  tooCostly: (limit) =>
    err(
      "too_large",
      `checking this job takes ${limit === "time" ? "longer than 10 s" : "more than 512 MiB of memory"}`,
      {
        hint: "split it into several jobs",
      },
    ),
};

/** Checks large jobs in a separate process, so that the server can answer other requests in the meantime. */
export class JobChecker {
  readonly #process: BoundedProcess<CheckRequest, Result<CheckedJob>>;

  constructor(timers: Timers) {
    this.#process = new BoundedProcess(work, limits, timers);
  }

  async check(request: CheckRequest): Promise<Result<CheckedJob>> {
    const answered = await this.#process.ask(request, request.context.team);
    return answered.ok ? answered.value : answered;
  }

  close(): Promise<void> {
    return this.#process.close();
  }
}
