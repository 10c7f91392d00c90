import { err, ok, type Result, withEllipsis } from "#core/base";
import type { Pass } from "#core/template";

const NAME_LENGTH_MAX = 2048;
const MESSAGE_LENGTH_MAX = 4096;
/** The maximum number of calls of `writeToFile` in one rendering. The agent carries them out without a pause. */
const WRITES_MAX = 256;
/** The maximum total size of a task's template sources, and also of their results. Both are kept in memory. */
export const TASK_BYTES_MAX = 32 * 1024 * 1024;
export const TOO_LARGE = `the templates of the task are together longer than ${TASK_BYTES_MAX} bytes`;
/** The maximum total size of the dependencies of a task's templates, without their values. */
const DEPENDENCY_BYTES_MAX = 32 * 1024 * 1024;

export interface PassSize {
  readonly output: number;
  readonly dependencies: number;
}

export function sizeOf({ output = "", writes, used, missing }: Pass): PassSize {
  return {
    output: writes.reduce(
      (sum, { content, ...rest }) => sum + content.length + JSON.stringify(rest).length,
      output.length,
    ),
    dependencies: [...used, ...missing].reduce((sum, one) => sum + JSON.stringify(one).length, 0),
  };
}

export function checkSize({ output, dependencies }: PassSize): Result<void> {
  if (output > TASK_BYTES_MAX) return err("too_large", TOO_LARGE);
  if (dependencies <= DEPENDENCY_BYTES_MAX) return ok(undefined);
  return err(
    "too_large",
    `the paths and parameters that the templates of the task ask for are together longer than ${DEPENDENCY_BYTES_MAX} bytes`,
  );
}

/** Limits a result before it leaves the worker, and drops the parts that only the command line shows. */
export function boundedReply(pass: Result<Pass>): Result<Pass> {
  if (!pass.ok) return err(pass.failure.code, withEllipsis(pass.failure.message, MESSAGE_LENGTH_MAX));
  if (pass.value.used.some(({ name }) => name.length > NAME_LENGTH_MAX))
    return err("too_large", `a template asks for a path of more than ${NAME_LENGTH_MAX} characters`);
  if (pass.value.writes.length > WRITES_MAX)
    return err("too_large", `a template may write at most ${WRITES_MAX} files`);
  const checked = checkSize(sizeOf(pass.value));
  return checked.ok ? ok({ ...pass.value, printed: "", missingAt: new Map() }) : checked;
}
