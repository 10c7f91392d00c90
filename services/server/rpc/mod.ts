/**
 * The RPC interface of a server: streams from its nodes, requests to these nodes, and HTTP connections from agents that
 * do not run a server.
 */
export { NodeStreams } from "./node-streams.ts";
export { HttpTunnel } from "./http-tunnel.ts";
export { RpcServer } from "./rpc-server.ts";
export { answerDiskCall } from "./disk-call.ts";
export { ByteStream } from "./byte-stream.ts";
export { framed, headOf, MessageReader } from "./message-reader.ts";
export { closeCall } from "./close-call.ts";
