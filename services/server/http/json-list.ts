import { setImmediate as nextTurn } from "node:timers/promises";
import { err, ok, type Result } from "#core/base";
import type { AnswerMemory } from "./answer-memory.ts";
import type { Cancellation } from "./cancellation.ts";

/** The time for which a list is searched or encoded before other requests get their turn. */
export const SLICE_MS = 1;
/** The time in one turn of the event loop for which all answers together may produce parts to send. */
const SENDING_MS = 2;
/** The maximum length of a list in one answer, in characters. */
const LENGTH_MAX = 256 * 1024 * 1024;
const HUNG_UP = err("cancelled", "the caller has hung up");

/** The items of a list, each of them as JSON. */
export interface EncodedList {
  readonly items: readonly string[];
  /** The token of the first item on the next page. It is undefined on the last page. */
  readonly nextToken?: string | undefined;
}

export interface ListOptions<R> {
  /** Returns the JSON of a row. A row that may be large is returned in pieces, between which the work can pause. */
  readonly encode: (row: R) => string | Generator<string>;
  readonly yieldQueue: YieldQueue;
  /** The memory quota against which the encoded items count until the answer has been sent. */
  readonly memory: AnswerMemory;
  /** Says whether a row belongs to the list. By default all do. */
  readonly isShown?: (row: R) => Result<boolean>;
  /** If this is 0 or absent, the list is not divided into pages. */
  readonly perPage?: number;
  readonly token?: (row: R) => string;
  /** Stops the work when the caller hangs up. */
  readonly cancellation?: Cancellation;
}

/**
 * Encodes the rows of one page, and looks at no row after them except for the first one of the next page. Lists may
 * have 100,000 rows, so this takes as many turns of the event loop as it needs. The state may change in between.
 */
export async function encodeList<R>(rows: Iterable<R>, options: ListOptions<R>): Promise<Result<EncodedList>> {
  const { encode, yieldQueue, memory, isShown, perPage = 0, token, cancellation } = options;
  const items: string[] = [];
  let length = 0;
  let endMs = performance.now() + SLICE_MS;
  const pause = async (): Promise<boolean> => {
    await yieldQueue.next();
    endMs = performance.now() + SLICE_MS;
    return !cancellation?.isCancelled;
  };
  for (const row of rows) {
    const shown = isShown?.(row);
    if (shown?.ok === false) return shown;
    if (shown?.value !== false) {
      if (perPage > 0 && items.length === perPage) return ok({ items, nextToken: token?.(row) });
      const encoded = encode(row);
      let text = "";
      for (const piece of typeof encoded === "string" ? [encoded] : encoded) {
        text += flattened(piece);
        if (performance.now() >= endMs && !(await pause())) return HUNG_UP;
      }
      items.push(text);
      length += text.length;
      if (length > LENGTH_MAX) return tooLong();
      if (!memory.take(text.length)) return tooManyLists();
    }
    if (performance.now() >= endMs && !(await pause())) return HUNG_UP;
  }
  return ok({ items });
}

/**
 * Makes V8 store a string in one piece, which it does when it counts the bytes. A string that was built with `+` is a
 * tree of its parts until then. The tree is several times as large, and the garbage collector copies each of its nodes.
 */
function flattened(text: string): string {
  Buffer.byteLength(text);
  return text;
}

/** Lets long lists take turns on the event loop. However many lists are waiting, only one continues in each turn. */
export class YieldQueue {
  readonly #nextTurn: (run: () => void) => void;
  #last: Promise<void> = Promise.resolve();
  #sending: { readonly endMs: number; readonly renewed: Promise<unknown> } | undefined;

  constructor(nextTurn: (run: () => void) => void = setImmediate) {
    this.#nextTurn = nextTurn;
  }

  /** Resolves in a later turn of the event loop. */
  next(): Promise<void> {
    this.#last = this.#last.then(() => new Promise((resolve) => this.#nextTurn(resolve)));
    return this.#last;
  }

  /**
   * Produces the parts of an answer over as many turns as they need. Backpressure does not ensure that, because writes
   * to a fast reader complete at once, and one change may wake a thousand streams.
   */
  async *paced(parts: Iterator<string>): AsyncGenerator<string> {
    for (;;) {
      this.#sending ??= {
        endMs: performance.now() + SENDING_MS,
        renewed: nextTurn().then(() => (this.#sending = undefined)),
      };
      if (performance.now() > this.#sending.endMs) {
        await this.#sending.renewed;
        continue;
      }
      const part = parts.next();
      if (part.done) return;
      yield part.value;
    }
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
