import { expect, test } from "vitest";
import { Prng } from "#core/base";
import { decodePacket, encodeMessage, encodePacket, Gossip, lanProfile } from "#core/gossip";
import { BroadcastQueue } from "./broadcast-queue.ts";

function memberThatHeard(message: Uint8Array): Gossip {
  const options = { name: "a", address: "a", tags: {}, label: "wan", profile: lanProfile, random: new Prng(1) };
  const gossip = new Gossip(options, 0);
  gossip.start();
  gossip.step({ type: "packet", from: "x", bytes: packetOf(message) }, 0);
  return gossip;
}

function packetOf(message: Uint8Array): Uint8Array {
  return encodePacket({ label: "wan", from: "x", incarnation: 1 }, [message]);
}

test("news with a name that is not UTF-8 is dropped", () => {
  const message = encodeMessage({ type: "alive", name: "Z".repeat(100), incarnation: 1, address: "z", tags: {} });
  message.fill(0xff, 2, 102);
  expect(() => memberThatHeard(message)).not.toThrow();
  expect(decodePacket(packetOf(message))).toBeUndefined();
});

test("a member whose incarnation was driven to the limit can still change its tags", () => {
  const incarnation = Number.MAX_SAFE_INTEGER - 2;
  const gossip = memberThatHeard(encodeMessage({ type: "suspect", name: "a", incarnation, from: "x" }));
  for (const round of ["1", "2", "3"]) expect(() => gossip.step({ type: "tags", tags: { round } }, 0)).not.toThrow();
});

test("a member whose record is too large for a datagram is not admitted", () => {
  const sizeAfter = (count: number): number => {
    const tags = Object.fromEntries(Array.from({ length: count }, (_, at) => [at, "x".repeat(250)]));
    return memberThatHeard(encodeMessage({ type: "alive", name: "z", incarnation: 1, address: "z", tags })).members
      .size;
  };
  expect([sizeAfter(4), sizeAfter(64)]).toEqual([2, 1]);
});

test("news that is too large for a datagram is not queued", () => {
  const queue = new BroadcastQueue();
  queue.add("event", { type: "user-event", time: 1, name: "large", payload: new Uint8Array(60_000) });
  expect(queue.size).toBe(0);
});
