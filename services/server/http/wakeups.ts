import { Turns } from "#core/base";
import type { Reply } from "./reply.ts";
import type { ApiRequest } from "./request.ts";

/** The blocking queries that ask the same question and have been woken, and the newest answer for them. */
export interface Audience {
  waiting: number;
  answer?: { readonly index: number; readonly reply: Promise<Reply> };
}

/**
 * Matches the parameters `index` and `wait`, which affect only when a query is answered and not what it asks. A
 * question mark inside a value does not begin a parameter.
 */
const TIMING = /(?:^\??|&)(?:index|wait)=[^&]*/g;

/**
 * Resumes the blocking queries that a change has woken. Only a few run in each turn of the event loop, and those that
 * ask the same question share one encoded answer.
 */
export class Wakeups {
  readonly #turns = new Turns(setImmediate, { nowMs: () => performance.now() });
  readonly #audiences = new Map<string, Audience>();

  /** Calls `look` in the turn of the request. With `isSameForAll`, different callers share their answers too. */
  inTurn(request: ApiRequest, isSameForAll: boolean, look: (audience: Audience) => void): void {
    const key = questionOf(request, isSameForAll);
    const audience = this.#audiences.get(key) ?? { waiting: 0 };
    this.#audiences.set(key, audience);
    audience.waiting++;
    const begin = (): void => {
      if (--audience.waiting === 0) this.#audiences.delete(key);
      look(audience);
    };
    // A query is woken while an entry is being applied, so its work must wait until that has finished.
    queueMicrotask(() => this.#turns.add(begin, request.address));
  }
}

function questionOf(request: ApiRequest, isSameForAll: boolean): string {
  const { endpoint, params, namespace, search, body, caller, nodeCredentials } = request;
  const asker = isSameForAll || [
    caller.kind,
    caller.name,
    caller.accessorId,
    caller.permissions.version,
    nodeCredentials,
  ];
  return JSON.stringify([endpoint, params, namespace, search.replace(TIMING, ""), body, asker]);
}
