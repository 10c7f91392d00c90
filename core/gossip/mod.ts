/**
 * Membership by gossip. It implements SWIM (https://www.cs.cornell.edu/projects/Quicksilver/public_pdfs/SWIM.pdf) with
 * Lifeguard (https://arxiv.org/abs/1707.00788) as a synchronous class that takes events and returns effects. Datagrams
 * carry probes, with news added to them. Streams carry the full state.
 *
 * A service creates `new Gossip(options, nowMs)`, carries out the effects of `start()` and of every `step(event,
 * nowMs)`, and passes in everything that arrives. No input can make it throw. Packets that do not belong to this pool
 * are dropped and counted.
 */
export type { GossipEffect, GossipEvent } from "./effect.ts";
export { decodePacket, decodePushPull, encodeMessage, encodePacket, encodePushPull } from "./codec.ts";
export { Gossip } from "./gossip.ts";
export { KeyRing } from "./key-ring.ts";
export { isReachable, type Member } from "./member.ts";
export type { GossipMessage } from "./message.ts";
export {
  type GossipCipher,
  type GossipOptions,
  type GossipProfile,
  lanProfile,
  PACKET_BYTES_MAX,
  wanProfile,
  withoutLifeguard,
} from "./options.ts";
export { retransmitLimit } from "./broadcast-queue.ts";
export { suspicionBounds } from "./suspicion.ts";
