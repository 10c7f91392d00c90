import { err, ok, type Result } from "#core/base";
import type { AnswerMemory } from "./answer-memory.ts";

/** The time for which a list is encoded before other requests get their turn. */
const SLICE_MS = 3;
/** The maximum length of a list in one answer, in characters. */
const LENGTH_MAX = 256 * 1024 * 1024;

/** The items of a list, each of them as JSON. */
export interface EncodedList {
  readonly items: readonly string[];
  /** The token of the first item on the next page. It is undefined on the last page. */
  readonly nextToken?: string | undefined;
}

export interface ListOptions<R> {
  readonly encode: (row: R) => string;
  readonly yieldQueue: YieldQueue;
  /** The memory quota against which the encoded items count until the answer has been sent. */
  readonly memory: AnswerMemory;
  /** Says whether a row belongs to the list. By default all do. */
  readonly isShown?: (row: R) => Result<boolean>;
  /** If this is 0 or absent, the list is not divided into pages. */
  readonly perPage?: number;
  readonly token?: (row: R) => string;
  /** Stops the work when the caller hangs up. */
  readonly signal?: AbortSignal;
}

/**
 * Encodes the rows of one page, and looks at no row after them except for the first one of the next page. Lists may
 * have 100,000 rows, so this takes as many turns of the event loop as it needs. The state may change in between.
 */
export async function encodeList<R>(rows: Iterable<R>, options: ListOptions<R>): Promise<Result<EncodedList>> {
  const { encode, yieldQueue, memory, isShown, perPage = 0, token, signal } = options;
  const items: string[] = [];
  let length = 0;
  let endMs = performance.now() + SLICE_MS;
  for (const row of rows) {
    const shown = isShown?.(row);
    if (shown?.ok === false) return shown;
    if (shown?.value !== false) {
      if (perPage > 0 && items.length === perPage) return ok({ items, nextToken: token?.(row) });
      const text = encode(row);
      items.push(text);
      length += text.length;
      if (length > LENGTH_MAX) return tooLong();
      if (!memory.take(text.length)) return tooManyLists();
    }
    if (performance.now() < endMs) continue;
    await yieldQueue.next();
    if (signal?.aborted) return err("cancelled", "the caller has hung up");
    endMs = performance.now() + SLICE_MS;
  }
  return ok({ items });
}

/** Lets long lists take turns on the event loop. However many lists are waiting, only one continues in each turn. */
export class YieldQueue {
  #last: Promise<void> = Promise.resolve();

  /** Resolves in a later turn of the event loop. */
  next(): Promise<void> {
    this.#last = this.#last.then(() => new Promise((resolve) => setImmediate(resolve)));
    return this.#last;
  }
}

export function tooManyLists(): Result<never> {
  return err("too_many", "this server is sending too many long lists", {
    hint: "try again when it has sent them, or ask for a page with per_page",
  });
}

function tooLong(): Result<never> {
  return err("too_large", "the answer is longer than 256 MiB", {
    hint: "ask for a page with per_page, or for a single item",
  });
}
