import { err, ok, type Result, slicesOf, uuidFrom } from "#core/base";
import { checkPaused, type SummarizedJob } from "#core/fsm";
import { newEvaluation } from "#core/model";
import type { StatePorts } from "./launch.ts";

/** The maximum number of rows that one log entry may change. */
const ROWS_MAX = 250;

/** Lets operators correct the state of the region. */
export class Maintenance {
  readonly #ports: StatePorts;

  constructor(ports: StatePorts) {
    this.#ports = ports;
  }

  /** Lets the scheduler stop an allocation and place a replacement. */
  async stopAllocation(
    id: string,
    options: { readonly noShutdownDelay: boolean; readonly reschedule: boolean },
  ): Promise<Result<{ readonly evalId: string; readonly index: number }>> {
    const { clock, random, propose } = this.#ports;
    const store = this.#ports.store();
    const slot = store.allocations.slotOf(id);
    if (slot === undefined) return err("not_found", "allocation not found");
    const owner = store.allocations.jobAt(slot);
    const job = store.job(owner.namespace, owner.id);
    if (!job) return err("not_found", `job "${owner.id}" was purged, which has stopped its allocations already`);
    const birth = { id: uuidFrom(random), nowMs: clock.nowMs() };
    const evaluation = newEvaluation(job, "alloc-stop", birth, { jobModifyIndex: job.jobModifyIndex });
    const written = await propose({ name: "allocationReplace", payload: { id, ...options, evaluation } });
    return written.ok ? ok({ evalId: evaluation.id, index: written.value.index }) : written;
  }

  /** Deletes evaluations. Returns the index of the last write. */
  async deleteEvaluations(ids: readonly string[]): Promise<Result<{ readonly index: number }>> {
    const store = this.#ports.store();
    const paused = checkPaused(store);
    if (!paused.ok) return paused;
    if (ids.some((id) => !store.evaluations.get(id))) return err("invalid", "eval not found", { field: "EvalIDs" });
    let index = store.tableIndex("evals");
    for (const slice of slicesOf(ids, ROWS_MAX)) {
      const written = await this.#ports.propose({ name: "evaluationsDelete", payload: { ids: slice } });
      if (!written.ok) return written;
      ({ index } = written.value);
    }
    return ok({ index });
  }

  /** Corrects the summaries of these jobs. */
  async repairSummaries(jobs: readonly SummarizedJob[]): Promise<Result<void>> {
    for (const slice of slicesOf(jobs, ROWS_MAX)) {
      const written = await this.#ports.propose({ name: "summariesRepair", payload: { jobs: slice } });
      if (!written.ok) return written;
    }
    return ok(undefined);
  }
}
