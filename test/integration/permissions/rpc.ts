import { connect } from "node:http2";
import { orThrow } from "#core/base";
import type { Node } from "#core/model";
import { type Method, methods, NODE_STREAM_VERSION, type NodeCredentials, NodeDown, NodeUp } from "#core/rpc";
import { empty } from "#core/schema";
import { decodeBinary, encodeBinary } from "#core/wire";
import { Peers } from "#server/peers";
import { realTimers } from "#test/clients";

/** The size of the prefix of a gRPC message: a compression flag and the length of the message. */
const HEAD_BYTES = 5;

/** Sends one message to the RPC port. Returns the first message of the answer, or no bytes if there is none. */
export function exchange(port: number, { path }: Method, message: Uint8Array): Promise<Buffer> {
  const session = connect(`http://127.0.0.1:${port}`);
  const stream = session.request({ ":method": "POST", ":path": path, "content-type": "application/grpc" });
  const head = Buffer.alloc(HEAD_BYTES);
  head.writeUInt32BE(message.length, 1);
  stream.write(Buffer.concat([head, message]));
  let received = Buffer.alloc(0);
  return new Promise<Buffer>((resolve, reject) => {
    session.on("error", reject);
    stream.on("error", reject).on("end", () => resolve(received));
    stream.on("data", (part: Buffer) => {
      received = Buffer.concat([received, part]);
      const end = received.length < HEAD_BYTES ? Infinity : HEAD_BYTES + received.readUInt32BE(1);
      if (received.length >= end) resolve(received.subarray(HEAD_BYTES, end));
    });
  }).finally(() => session.destroy());
}

export async function callAsNode(port: number, call: Partial<NodeUp>): Promise<NodeDown> {
  const message = empty(NodeUp, { callId: 1, version: NODE_STREAM_VERSION, region: "global", ...call });
  return orThrow(decodeBinary(NodeDown, await exchange(port, methods.nodeStream, encodeBinary(NodeUp, message))));
}

/** Returns whether the server accepts a caller as another server. The caller signs the handshake with the first key. */
export async function isAcceptedAsServer(port: number, keys: readonly string[], region = "global"): Promise<boolean> {
  const identity = { id: "visitor", address: "127.0.0.1:1", region };
  const peers = new Peers({
    identity,
    clusterId: () => "",
    acceptsPeers: true,
    keys: () => keys.map((key) => Buffer.from(key)),
    timers: realTimers,
  });
  const opened = await peers.open(`127.0.0.1:${port}`, "raft");
  peers.close();
  return opened.ok;
}

export const credentialsOf = ({ id, secretId }: Node): NodeCredentials => ({ nodeId: id, secretId });
