/** Work that pauses at every `yield`, so that it does not block the event loop. */
export type Steps<T> = Generator<undefined, T, undefined>;

/** The number of items that one step handles. Decoding this many allocations takes about a millisecond. */
const ITEMS_PER_STEP = 200;

export function* eachInSteps<T>(items: readonly T[], visit: (item: T) => void): Steps<void> {
  for (let at = 0; at < items.length; at++) {
    if (at > 0 && at % ITEMS_PER_STEP === 0) yield;
    visit(items[at] as T);
  }
}

export function* filterInSteps<T>(items: readonly T[], isWanted: (item: T) => boolean): Steps<T[]> {
  const wanted: T[] = [];
  yield* eachInSteps(items, (item) => {
    if (isWanted(item)) wanted.push(item);
  });
  return wanted;
}

/** Runs all steps without a pause. */
export function withoutPauses<T>(steps: Steps<T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}
