/** Signals a bug in the program itself. It is meant to stop the process, so do not catch it in order to continue. */
class AssertionFailure extends Error {
  override readonly name = "AssertionFailure";
}

/**
 * Stops the program if `condition` is false, in production too. On hot paths, pass `message` as a function, so that the
 * string is only built when it is needed.
 */
export function assert(condition: unknown, message: string | (() => string)): asserts condition {
  if (condition) return;
  throw new AssertionFailure(typeof message === "string" ? message : message());
}

/**
 * Marks a branch that the types rule out. If somebody adds a case to the type, the call does not compile until that
 * case is handled.
 */
export function unreachable(value: never, what = "value"): never {
  throw new AssertionFailure(`unreachable ${what}: ${JSON.stringify(value)}`);
}
