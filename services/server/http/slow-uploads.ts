import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Duplex } from "node:stream";

/**
 * Exempts individual requests from Node's `requestTimeout`, which applies to the whole server. The handler of such a
 * request must detect a stalled upload itself.
 */
export class SlowUploads {
  readonly #responses = new WeakMap<Duplex, ServerResponse>();

  /** Wraps the `clientError` listeners that close the connection, so the server must already have them. */
  constructor(server: Server) {
    const listeners = server.listeners("clientError");
    server.removeAllListeners("clientError").on("clientError", (error: NodeJS.ErrnoException, socket) => {
      if (error.code === "ERR_HTTP_REQUEST_TIMEOUT" && this.#responses.get(socket)?.headersSent === false) return;
      for (const listener of listeners) listener.call(server, error, socket);
    });
  }

  /**
   * Exempts a request until its response begins. Once a refusal has been sent, the rest of the upload is therefore
   * subject to the limit again.
   */
  allow({ socket }: IncomingMessage, response: ServerResponse): void {
    this.#responses.set(socket, response);
  }
}
