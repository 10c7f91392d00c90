import type { Clock } from "#core/base";

/** The maximum time for which steps run in one turn of the event loop. */
const SLICE_MS = 2;

/** Runs the steps to completion, and yields to the event loop between time slices. */
export async function inTurns<T>(
  steps: Generator<undefined, T, undefined>,
  { clock, nextTurn }: { readonly clock: Clock; readonly nextTurn: () => Promise<void> },
): Promise<T> {
  for (let endMs = clock.monotonicMs() + SLICE_MS; ; ) {
    const step = steps.next();
    if (step.done) return step.value;
    if (clock.monotonicMs() < endMs) continue;
    await nextTurn();
    endMs = clock.monotonicMs() + SLICE_MS;
  }
}

/** Runs steps while a condition holds. Returns undefined if some are left, in which case they can be continued later. */
export function* stepsWhile<T>(
  steps: Generator<undefined, T, undefined>,
  mayContinue: () => boolean,
): Generator<undefined, T | undefined, undefined> {
  while (mayContinue()) {
    const step = steps.next();
    if (step.done) return step.value;
    yield;
  }
  return undefined;
}
