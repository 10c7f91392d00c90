import type { IncomingMessage, ServerResponse } from "node:http";
import type { Duplex } from "node:stream";
import type { EndpointName } from "#core/api";

export interface ObservedRequest {
  /** Called with the index of the answer, or 0 if it has none. It is not called for a forwarded request. */
  answeredHere(index: number): void;
}

/** Observes the HTTP server, for metrics and traces. */
export interface RequestObserver {
  connected(socket: Duplex): void;
  began(
    endpoint: EndpointName,
    incoming: IncomingMessage,
    response: ServerResponse,
    isBlocking: boolean,
  ): ObservedRequest;
  /** Called when a token has been looked up. `startMs` is a time of the monotonic clock. */
  authenticated(startMs: number): void;
}
