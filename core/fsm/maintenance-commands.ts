import { Evaluation } from "#core/model";
import { bool, type DraftFields, type InferFields, list, ref, type Struct, struct, text } from "#core/schema";

const evaluationsDeleteFields = { ids: list(1, text) };
/** Deletes evaluations, even those that nobody has processed. This is only allowed while their processing is paused. */
export interface EvaluationsDelete extends InferFields<typeof evaluationsDeleteFields> {}
export const EvaluationsDelete: Struct<EvaluationsDelete, DraftFields<typeof evaluationsDeleteFields>> = struct(
  "EvaluationsDelete",
  evaluationsDeleteFields,
);

const summarizedJobFields = { namespace: text(1), id: text(2) };
export interface SummarizedJob extends InferFields<typeof summarizedJobFields> {}
export const SummarizedJob: Struct<SummarizedJob, DraftFields<typeof summarizedJobFields>> = struct(
  "SummarizedJob",
  summarizedJobFields,
);

const summariesRepairFields = {
  jobs: list(
    1,
    ref.of(() => SummarizedJob),
  ),
};
/** Counts the allocations of these jobs again. */
export interface SummariesRepair extends InferFields<typeof summariesRepairFields> {}
export const SummariesRepair: Struct<SummariesRepair, DraftFields<typeof summariesRepairFields>> = struct(
  "SummariesRepair",
  summariesRepairFields,
);

const allocationReplaceFields = {
  id: text(1),
  noShutdownDelay: bool(2),
  evaluation: ref(3, () => Evaluation),
  /** Whether the replacement counts as a rescheduling attempt, which avoids the same node. */
  reschedule: bool(4),
};
/** Marks an allocation that a user wants replaced. The evaluation lets the scheduler stop it and place another. */
export interface AllocationReplace extends InferFields<typeof allocationReplaceFields> {}
export const AllocationReplace: Struct<AllocationReplace, DraftFields<typeof allocationReplaceFields>> = struct(
  "AllocationReplace",
  allocationReplaceFields,
);
