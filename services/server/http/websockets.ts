import { type IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { callerOf } from "#core/api";
import { PacedSocket } from "#integrations/paced-socket";
import type { Upgrade } from "./reply.ts";

/** The maximum size of a message. It leaves room for 64 KiB of input in Base64. */
const MESSAGE_BYTES_MAX = 128 * 1024;
/** The time that a connection stays open after a refusal, so that the caller can read the response. */
const LINGER_MS = 5000;

/** Tracks the connections that have asked for a WebSocket, because Node's HTTP server no longer manages them. */
export class WebSockets {
  readonly #sockets = new Set<Duplex>();

  /**
   * Takes over a connection. Returns a response object, so that the request can be checked and refused like any other.
   */
  adopt(request: IncomingMessage, socket: Duplex, head: Buffer): ServerResponse | undefined {
    this.#sockets.add(socket);
    socket.on("error", () => undefined).once("close", () => this.#sockets.delete(socket));
    if (head.length > 0) socket.unshift(head);
    const response = new ServerResponse(request);
    response.shouldKeepAlive = false;
    response.once("finish", () => socket.end(() => setTimeout(() => socket.destroy(), LINGER_MS).unref()).resume());
    try {
      response.assignSocket(socket as Socket);
      return response;
    } catch {
      // The caller has not waited for the response to its previous request.
      socket.destroy();
      return undefined;
    }
  }

  isAskedBy(request: IncomingMessage): boolean {
    return this.#sockets.has(request.socket);
  }

  async accept(request: IncomingMessage, { serve }: Upgrade): Promise<void> {
    const { WebSocketServer } = await import("ws");
    const server = new WebSocketServer({
      noServer: true,
      clientTracking: false,
      maxPayload: MESSAGE_BYTES_MAX,
    });
    const paced = new PacedSocket(request.socket, { caller: callerOf(request.socket) });
    // A WebSocket that is paused would not notice that its caller has left.
    request.socket.once("close", () => paced.destroy());
    server.handleUpgrade(request, paced, Buffer.alloc(0), serve);
  }

  close(): void {
    for (const socket of this.#sockets) socket.destroy();
  }
}
