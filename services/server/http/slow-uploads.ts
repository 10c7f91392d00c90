import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Duplex } from "node:stream";

/**
 * Exempts individual requests from the time limit that Node sets for all. Their handlers must limit pauses themselves.
 */
export class SlowUploads {
  readonly #responses = new WeakMap<Duplex, ServerResponse>();

  /** The server must already have its listeners for `clientError`, which close the connection. */
  constructor(server: Server) {
    const listeners = server.listeners("clientError");
    server.removeAllListeners("clientError").on("clientError", (error: NodeJS.ErrnoException, socket) => {
      if (error.code === "ERR_HTTP_REQUEST_TIMEOUT" && this.#responses.get(socket)?.headersSent === false) return;
      for (const listener of listeners) listener.call(server, error, socket);
    });
  }

  /** Exempts a request until its response begins, so a caller that is refused gains nothing from it. */
  allow({ socket }: IncomingMessage, response: ServerResponse): void {
    this.#responses.set(socket, response);
  }
}
