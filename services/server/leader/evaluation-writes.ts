import { type Result, slicesWithin } from "#core/base";
import type { Command } from "#core/fsm";
import { Evaluation } from "#core/model";
import { encodeBinary } from "#core/wire";

/**
 * The maximum size of the evaluations in one log entry. Users choose the ids of jobs and the texts of constraints,
 * which evaluations repeat. An entry that is too large is refused, together with the evaluations of other jobs in it.
 */
const EVALUATION_BYTES_MAX = 384 * 1024;
/** The delay of evaluations that are written before the change that they follow from. */
const AFTER_CHANGE_NS = 5e9;

/** Divides evaluations into parts that fit into a log entry. */
export function evaluationParts(evaluations: readonly Evaluation[]): (readonly Evaluation[])[] {
  return slicesWithin(evaluations, (each) => encodeBinary(Evaluation, each).length, EVALUATION_BYTES_MAX);
}

/**
 * Writes a change together with the evaluations that follow from it. Evaluations that do not fit into the same log
 * entry are written first, so that a crash in between cannot lose them. They get a short delay, so that they run after
 * the change.
 */
export async function proposeWith<T>(
  propose: (command: Command) => Promise<Result<T>>,
  evaluations: readonly Evaluation[],
  commandOf: (evaluations: readonly Evaluation[]) => Command,
): Promise<Result<T>> {
  const [together = [], ...before] = evaluationParts(evaluations);
  for (const part of before) {
    const payload = { evaluations: part.map((evaluation) => ({ ...evaluation, waitNs: AFTER_CHANGE_NS })) };
    const written = await propose({ name: "evaluationUpdate", payload });
    if (!written.ok) return written;
  }
  return propose(commandOf(together));
}
