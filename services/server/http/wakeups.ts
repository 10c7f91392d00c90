import { Turns } from "#server/forwarding";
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
  readonly #turns = new Turns(setImmediate);
  readonly #audiences = new Map<string, Audience>();

  /** Resolves when it is the turn of the request. With `isSameForAll`, different callers share their answers too. */
  async turnOf(request: ApiRequest, isSameForAll = false): Promise<Audience> {
    const key = questionOf(request, isSameForAll);
    const audience = this.#audiences.get(key) ?? { waiting: 0 };
    this.#audiences.set(key, audience);
    audience.waiting++;
    await new Promise<void>((resolve) => this.#turns.add(resolve));
    if (--audience.waiting === 0) this.#audiences.delete(key);
    return audience;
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
