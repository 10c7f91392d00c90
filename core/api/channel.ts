/** Declares the messages of `/v1/agent/channel`. docs/ui.md describes the protocol. */

export const CHANNEL_PATH = "/v1/agent/channel";
/** The maximum number of requests that are open on one channel. */
export const CHANNEL_REQUESTS_MAX = 80;
/** The interval at which the agent sends `{}`. A browser cannot see pings, so it needs this to notice a dead peer. */
export const CHANNEL_HEARTBEAT_MS = 15_000;
/** A binary message begins with the id of its request in this many bytes, and continues with a part of the body. */
export const CHANNEL_ID_BYTES = 4;

/** Begins a request. The caller chooses the id. A message with only an id cancels that request. */
export interface ChannelRequest {
  readonly id: number;
  readonly method: string;
  /** Holds the escaped path with its query. */
  readonly path: string;
  readonly token: string;
  readonly body?: string | undefined;
}

/** A text message from the agent. The first one for a request has `status`, and the last one has `end`. */
export interface ChannelMessage {
  readonly id?: number;
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string | readonly string[] | undefined>>;
  readonly end?: "complete" | "broken";
}
