import type { Duplex, Writable } from "node:stream";
import type { TimerHandle, Timers } from "#core/base";
import { HeartbeatBundle, NodeUp } from "#core/rpc";
import { decodeBinary, encodeBinary } from "#core/wire";

/** The time for which a follower collects heartbeats before it sends them. */
const COLLECT_MS = 100;
/** Larger messages cannot be heartbeats, so a follower does not decode them. */
const HEARTBEAT_BYTES_MAX = 512;
const BUNDLE_HEARTBEATS_MAX = 1024;
/** If the leader does not answer a bundle in this time, its heartbeats are sent on the nodes' own relays. */
const BUNDLE_TIMEOUT_MS = 1000;
/** The pause after the leader has refused a stream for bundles, as version 0.1 does. */
const REOPEN_MS = 5000;

export interface HeartbeatBundlesPorts {
  /** Tries once to open a stream for bundles to the leader. */
  readonly open: () => Promise<Duplex | undefined>;
  readonly timers: Timers;
}

/** The stream of a node that is connected to this follower. */
export interface RelayedNode {
  readonly stream: Writable;
  /** Sends a message to the leader on the node's own relay. */
  readonly relay: (message: Buffer) => void;
}

type Heartbeats = Map<RelayedNode, Buffer>;

/**
 * Sends the heartbeats of a follower's nodes to the leader in bundles. A message on a node's own relay costs the leader
 * several times as much. A heartbeat that gets no answer in this way is sent again on that relay, which is harmless.
 */
export class HeartbeatBundles {
  readonly #ports: HeartbeatBundlesPorts;
  #leader: Duplex | "opening" | undefined;
  #waiting: Heartbeats = new Map();
  #sent: Heartbeats = new Map();
  #timeout: TimerHandle | undefined;

  constructor(ports: HeartbeatBundlesPorts) {
    this.#ports = ports;
  }

  /** Adds a message to the next bundle. If it returns false, the caller must relay the message. */
  add(node: RelayedNode, message: Buffer): boolean {
    if (!this.#hasRoomFor(node) || !isHeartbeat(message)) return false;
    if (this.#leader === undefined) void this.#open();
    if (this.#leader === "opening") return false;
    if (this.#waiting.set(node, message).size === 1) this.#sendSoon();
    return true;
  }

  /** A node that sends heartbeats without reading the answers is left to its relay, which slows it down. */
  #hasRoomFor(node: RelayedNode): boolean {
    return this.#waiting.size < BUNDLE_HEARTBEATS_MAX && !this.#waiting.has(node) && node.stream.writableLength === 0;
  }

  async #open(): Promise<void> {
    this.#leader = "opening";
    const leader = await this.#ports.open();
    if (leader === undefined || leader.destroyed)
      return void this.#ports.timers.after(REOPEN_MS, () => (this.#leader = undefined));
    this.#leader = leader;
    leader.on("data", (reply: Buffer) => this.#answered(reply)).once("close", () => this.#closed());
    leader.resume();
  }

  #sendSoon(): void {
    this.#ports.timers.after(COLLECT_MS, () => this.#send());
  }

  #send(): void {
    const leader = this.#leader;
    if (typeof leader !== "object" || this.#waiting.size === 0 || this.#sent.size > 0) return;
    [this.#sent, this.#waiting] = [this.#waiting, this.#sent];
    this.#timeout = this.#ports.timers.after(BUNDLE_TIMEOUT_MS, () => leader.destroy());
    leader.write(encodeBinary(HeartbeatBundle, { messages: [...this.#sent.values()] }));
  }

  #answered(reply: Buffer): void {
    this.#timeout?.cancel();
    const bundle = decodeBinary(HeartbeatBundle, reply);
    settle(this.#sent, (bundle.ok && bundle.value.messages) || []);
    if (this.#waiting.size > 0) this.#sendSoon();
  }

  #closed(): void {
    this.#timeout?.cancel();
    this.#leader = undefined;
    settle(this.#sent, []);
    settle(this.#waiting, []);
  }
}

function isHeartbeat(message: Buffer): boolean {
  const up = message.length <= HEARTBEAT_BYTES_MAX ? decodeBinary(NodeUp, message) : undefined;
  return up?.ok === true && up.value.heartbeat !== null;
}

/** Passes each node its answer, and relays the heartbeats that have none. */
function settle(heartbeats: Heartbeats, answers: readonly Uint8Array[]): void {
  let position = 0;
  for (const [{ stream, relay }, message] of heartbeats) {
    const answer = answers[position++];
    if (!answer?.length) relay(message);
    else if (stream.writable) stream.write(answer);
  }
  heartbeats.clear();
}
