import { type Evaluation, isEvaluationOver } from "#core/model";
import type { AllocationTable } from "./allocation-table.ts";
import { rowKey, RowTable } from "./row-table.ts";

/** Counts the total, open and blocked evaluations of each job. */
export class EvaluationCounts {
  /** The ids of the evaluations that are waiting or being processed. */
  readonly open = new Set<string>();
  readonly #openOfJob = new RowTable<Evaluation>();
  readonly #allocations: AllocationTable;

  constructor(allocations: AllocationTable) {
    this.#allocations = allocations;
  }

  openOf(namespace: string, jobId: string): Evaluation[] {
    return [...this.#openOfJob.values(rowKey(namespace, jobId, ""))];
  }

  change(before: Evaluation | undefined, after: Evaluation | undefined): void {
    const allocations = this.#allocations;
    if (after && !before) allocations.jobs.at(allocations.useJob(after.namespace, after.jobId)).evaluations++;
    const known = before ?? after;
    const counts = known && allocations.countsOf(known.namespace, known.jobId);
    if (!counts) return;
    const key = rowKey(known.namespace, known.jobId, known.id);
    if (after && !isEvaluationOver(after)) {
      this.open.add(after.id);
      this.#openOfJob.set(key, after);
    } else if (this.open.delete(known.id)) this.#openOfJob.delete(key);
    counts.openEvaluations += Number(after !== undefined && !isEvaluationOver(after));
    counts.openEvaluations -= Number(before !== undefined && !isEvaluationOver(before));
    counts.blockedEvaluations += Number(after?.status === "blocked") - Number(before?.status === "blocked");
    if (after) return;
    counts.evaluations--;
    allocations.jobs.drop(allocations.jobs.find(rowKey(counts.namespace, counts.jobId)) as number);
  }
}
