import { type Result, slicesWithin } from "#core/base";
import type { Command } from "#core/fsm";
import { Evaluation } from "#core/model";
import { encodeBinary } from "#core/wire";

/**
 * The maximum total size of the evaluations in one log entry. A count would not do, because evaluations contain job ids
 * and constraints, whose length users choose. An oversized entry would be refused as a whole, including the evaluations
 * of other jobs.
 */
const EVALUATION_BYTES_MAX = 384 * 1024;
/** The delay for an evaluation that is written before the change that causes it. */
const AFTER_CHANGE_NS = 5e9;

/** Divides evaluations into parts that fit into a log entry. */
export function evaluationParts(evaluations: readonly Evaluation[]): (readonly Evaluation[])[] {
  return slicesWithin(evaluations, (each) => encodeBinary(Evaluation, each).length, EVALUATION_BYTES_MAX);
}

/**
 * Writes a change together with the evaluations that it causes. Evaluations that do not fit into the same log entry are
 * written first, so that a crash in between cannot lose them. They get a short delay, so that they run after the
 * change.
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
