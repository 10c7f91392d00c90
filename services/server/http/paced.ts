import { setImmediate as nextTurn } from "node:timers/promises";

/** The time in one turn of the event loop for which all answers together may produce parts. */
const SENDING_MS = 10;

/** The time for sending in the current turn. All servers of a process share it, as they share the event loop. */
let slice: { readonly endMs: number; readonly renewed: Promise<unknown> } | undefined;

/**
 * Produces the parts of an answer over as many turns of the event loop as they need. Backpressure does not ensure that,
 * because writes to a fast reader complete at once, and one change may wake a thousand streams.
 */
export async function* paced(parts: Iterator<string>): AsyncGenerator<string> {
  for (;;) {
    slice ??= { endMs: performance.now() + SENDING_MS, renewed: nextTurn().then(() => (slice = undefined)) };
    if (performance.now() > slice.endMs) {
      await slice.renewed;
      continue;
    }
    const part = parts.next();
    if (part.done) return;
    yield part.value;
  }
}
