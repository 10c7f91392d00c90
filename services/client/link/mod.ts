/**
 * The connection from a client to its servers: the requests that it may send, and the node stream that carries them.
 */
export type {
  AllocationBatch,
  AllocationUpdate,
  Heartbeat,
  Lease,
  NodeCredentials,
  PresenceLink,
  ServerLink,
} from "./contract.ts";
export { RpcLink, type RpcLinkOptions } from "./rpc-link.ts";
export type { LinkTls } from "./connection.ts";
