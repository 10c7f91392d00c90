import { Evaluation, ProgressiveState } from "#core/model";
import { type InferFields, int, ref, struct, text } from "#core/schema";

const updateFields = {
  deploymentId: text(1),
  group: text(2),
  progressive: ref(3, () => ProgressiveState),
  desiredCanaries: int(4),
  desiredBaselines: int(5),
  /** The evaluation is stored only if the numbers of instances change, or if the canaries are promoted. */
  evaluation: ref(6, () => Evaluation, { nullable: true }),
};

export type ProgressiveUpdate = InferFields<typeof updateFields>;

export const progressiveCommandTypes = {
  progressiveUpdate: { number: 400, payload: struct("ProgressiveUpdate", updateFields) },
} as const;
