import { decodeNodeUp, HeartbeatBundle, NodeDown } from "#core/rpc";
import { empty } from "#core/schema";
import { decodeBinary, encodeBinary, encodeShortLived } from "#core/wire";
import type { ByteStream } from "./byte-stream.ts";
import { mismatchOf, type NodeStreamOptions, secretOf } from "./node-stream.ts";

const UNANSWERED = new Uint8Array(0);

/**
 * Answers the bundles of heartbeats that a follower sends. A heartbeat that needs a write or a refusal gets no answer
 * here, so that it cannot delay the others. The follower then sends it on the node's own stream.
 */
export function answerBundles(stream: ByteStream, options: NodeStreamOptions): void {
  stream.on("data", (bytes: Buffer) => {
    const bundle = decodeBinary(HeartbeatBundle, bytes);
    if (!bundle.ok) return stream.refuse(bundle.failure.message);
    const servers = options.servers?.() ?? null;
    const messages = (bundle.value.messages ?? []).map((message) => answer(message, servers, options));
    if (stream.writable) stream.write(encodeBinary(HeartbeatBundle, { messages }));
  });
}

function answer(message: Uint8Array, servers: readonly string[] | null, options: NodeStreamOptions): Uint8Array {
  const up = decodeNodeUp(message);
  if (!up.ok) return UNANSWERED;
  const { callId, heartbeat } = up.value;
  if (!heartbeat || mismatchOf(up.value, options.region)) return UNANSWERED;
  const { credentials } = heartbeat;
  const heartbeatTtlMs = options.nodes.renew(credentials.nodeId, secretOf(credentials));
  if (heartbeatTtlMs === undefined) return UNANSWERED;
  const lease = { heartbeatTtlMs, known: null, servers, isPending: false };
  return encodeShortLived(NodeDown, empty(NodeDown, { callId, lease }));
}
