import type { CallerSocket } from "./connections.ts";

/** A connection is closed if more requests than this wait behind an unanswered one. */
const PIPELINED_REQUESTS_MAX = 16;

/**
 * The part of Node's `ServerResponse` that is used here. Node assigns its socket only when the earlier responses on the
 * connection have been sent.
 */
interface QueuedResponse {
  readonly socket: unknown;
  readonly req: { readonly headers: { readonly upgrade?: string | undefined } };
  shouldKeepAlive: boolean;
  once(event: "socket", listener: () => void): unknown;
}

/**
 * Starts the requests of a connection one after the other. Node would start thousands of pipelined requests at once,
 * which defeats the limit on connections. It also never closes queued responses when the caller hangs up, so the
 * resources of those requests would leak.
 */
export class Pipelining {
  readonly #waiting = new WeakMap<CallerSocket, number>();

  inTurn(socket: CallerSocket, response: QueuedResponse, start: () => void): void {
    // Node drops the bytes that arrive together with an offer to upgrade. It could then take the body of the next
    // request for a request of its own.
    if (response.req.headers.upgrade !== undefined) response.shouldKeepAlive = false;
    if (response.socket) return start();
    if (this.#count(socket, 1) > PIPELINED_REQUESTS_MAX) return void socket.destroy();
    response.once("socket", () => {
      this.#count(socket, -1);
      // Start in a microtask, because Node flushes the response right after this event. If the response were already
      // complete by then, Node would finish it twice.
      void Promise.resolve().then(start);
    });
  }

  #count(socket: CallerSocket, change: number): number {
    const count = (this.#waiting.get(socket) ?? 0) + change;
    this.#waiting.set(socket, count);
    return count;
  }
}
