/**
 * A method that agents call on each other. All methods are streams in both directions, because a message on an open
 * stream takes 27 µs, and a separate call takes 236 µs.
 */
export interface Method {
  readonly path: string;
  /** Describes the method in error messages. */
  readonly purpose: string;
}

/** Lists the methods. Their messages are in the binary form of core/wire, and gRPC carries the bytes. */
export const methods = {
  /** Each node keeps one such stream open as long as it runs. It sends `NodeUp` and receives `NodeDown`. */
  nodeStream: { path: "/drover.v1.Node/Stream", purpose: "node stream" },
  /**
   * A node opens this stream on its second connection to answer an `OpenRequest`. It sends `CallUp`. If the request is
   * to run a command, it also receives `CommandInput`.
   */
  nodeCall: { path: "/drover.v1.Node/Call", purpose: "node call" },
  /** A node asks about ephemeral disks on its second connection. It sends one `DiskRequest` and receives `CallUp`. */
  disk: { path: "/drover.v1.Node/Disk", purpose: "disk migration" },
  /** This stream carries the bytes of one HTTP connection. Agents without a server use it to pass requests on. */
  http: { path: "/drover.v1.Agent/Http", purpose: "HTTP forwarding" },
  /** A server opens such a stream to another one. It begins with a handshake that names a service, such as Raft. */
  peer: { path: "/drover.v1.Server/Peer", purpose: "stream between servers" },
} as const satisfies Readonly<Record<string, Method>>;

/** The header of an `http` stream that a node opens for its own requests, and not to pass on those of others. */
export const OWN_REQUESTS_HEADER = "x-drover-own-requests";
/** The header of any other `http` stream. It names the share of the agent's limits that the stream uses. */
export const SHARE_HEADER = "x-drover-share";

/** The maximum size of a message from a server to a node. Data that may exceed it is sent in parts. */
export const MESSAGE_BYTES_MAX = 8 * 1024 * 1024;
/**
 * The maximum size of a message from a node to a server. It is a little above the 1 MiB limit of a log entry, because a
 * message may become one. Reading a message of this size blocks the server for up to 0.2 s.
 */
export const REQUEST_BYTES_MAX = 1280 * 1024;
/** Data that is sent in parts is split into messages of about this size. */
export const PART_BYTES = 512 * 1024;
