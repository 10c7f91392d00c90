import type { Caller } from "#core/acl";
import type { EndpointName, PathParams } from "#core/api";

/** A request that was denied, or an allowed one that writes or runs a command. It contains no token and no body. */
export interface AccessEvent {
  /** The sender of an invalid token appears as anonymous. */
  readonly caller: Caller;
  readonly address: string;
  readonly endpoint: EndpointName;
  readonly method: string;
  readonly params: PathParams;
  readonly namespace: string;
  readonly outcome: "allowed" | "denied";
  /** The HTTP status. A denial has 404 if it hides an object, and an accepted WebSocket has 101. */
  readonly status: number;
  /** Says why the request was denied. It is empty otherwise. */
  readonly reason: string;
}
