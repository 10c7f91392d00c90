/** Authenticated streams between servers, and the transport of Raft's messages over them. */
export { joinAddress, splitAddress } from "./address.ts";
export type { CallAnswer, CallHandler, CallName, CallRequest } from "./calls.ts";
export type { OutgoingMessage } from "./outgoing-stream.ts";
export { Peers } from "./peers.ts";
export { RaftTransport } from "./raft-transport.ts";
