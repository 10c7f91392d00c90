import { type Evaluation, isEvaluationOver } from "#core/model";
import type { AllocationTable } from "./allocation-table.ts";
import { rowKey } from "./row-table.ts";

/** Counts the total, open and blocked evaluations of each job. */
export class EvaluationCounts {
  /** The ids of the evaluations that are waiting or being processed. */
  readonly open = new Set<string>();
  readonly #allocations: AllocationTable;

  constructor(allocations: AllocationTable) {
    this.#allocations = allocations;
  }

  change(before: Evaluation | undefined, after: Evaluation | undefined): void {
    const allocations = this.#allocations;
    if (after && !before) allocations.jobs.at(allocations.useJob(after.namespace, after.jobId)).evaluations++;
    const known = before ?? after;
    const counts = known && allocations.countsOf(known.namespace, known.jobId);
    if (!counts) return;
    if (after && !isEvaluationOver(after)) this.open.add(after.id);
    else this.open.delete(known.id);
    counts.openEvaluations += Number(after !== undefined && !isEvaluationOver(after));
    counts.openEvaluations -= Number(before !== undefined && !isEvaluationOver(before));
    counts.blockedEvaluations += Number(after?.status === "blocked") - Number(before?.status === "blocked");
    if (after) return;
    counts.evaluations--;
    allocations.jobs.drop(allocations.jobs.find(rowKey(counts.namespace, counts.jobId)) as number);
  }
}
