import type { IncomingMessage, ServerResponse } from "node:http";
import type { Duplex } from "node:stream";

/**
 * Exempts individual requests from Node's `requestTimeout`, which applies to the whole server. The handler of such a
 * request must detect a stalled upload itself.
 */
export class SlowUploads {
  readonly #responses = new WeakMap<Duplex, ServerResponse>();

  /** Whether an error of a connection is only the timeout of an exempt request. */
  isExempt({ code }: NodeJS.ErrnoException, socket: Duplex): boolean {
    return code === "ERR_HTTP_REQUEST_TIMEOUT" && this.#responses.get(socket)?.headersSent === false;
  }

  /**
   * Exempts a request until its response begins. Once a refusal has been sent, the rest of the upload is therefore
   * subject to the limit again.
   */
  allow({ socket }: IncomingMessage, response: ServerResponse): void {
    this.#responses.set(socket, response);
  }
}
