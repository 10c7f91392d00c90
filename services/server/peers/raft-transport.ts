import type { Duplex } from "node:stream";
import { bulkCrc32c, type Timers } from "#core/base";
import { decodeFrame, frameParts, type Message } from "#core/raft";
import type { Peers } from "./peers.ts";

/** The maximum number of frames queued for a server. Further ones are dropped, and Raft resends them if necessary. */
const QUEUED_FRAMES_MAX = 64;
const RECONNECT_MS = 100;
/** The size of the HTTP/2 flow control window. It is large enough for the appends that Raft has in flight on a LAN. */
const WINDOW_BYTES = 8 * 1024 * 1024;
const MESSAGES = "raft";
const SNAPSHOTS = "raft-snapshots";

export interface TransportPorts {
  readonly peers: Peers;
  readonly timers: Timers;
  readonly incarnation: number;
  /** The id is empty until this server belongs to a cluster. */
  readonly clusterId: () => string;
  readonly addressOf: (id: string) => string | undefined;
  readonly receive: (message: Message) => void;
  /** Called when the newest stream of messages from a server has closed. */
  readonly disconnected?: (id: string) => void;
}

interface Link {
  stream?: Duplex;
  /** The frames that wait until the stream is open. */
  readonly waiting: Uint8Array[][];
}

/** Sends Raft's messages over long-lived streams. Each server sends on the streams that it has opened itself. */
export class RaftTransport {
  readonly #checksum = bulkCrc32c();
  readonly #ports: TransportPorts;
  readonly #links = new Map<string, Link>();
  readonly #newestIncoming = new Map<string, Duplex>();

  constructor(ports: TransportPorts) {
    this.#ports = ports;
    for (const service of [MESSAGES, SNAPSHOTS])
      ports.peers.serve(service, (stream, { id }) => {
        stream.widenWindow(WINDOW_BYTES);
        stream.skipTurns();
        stream.on("data", (frame: Buffer) => this.#received(frame, id));
        if (service === MESSAGES) this.#watch(stream, id);
      });
  }

  send(message: Message): void {
    const { addressOf, clusterId, incarnation } = this.#ports;
    const address = addressOf(message.to);
    if (address === undefined) return;
    const { stream, waiting } = this.#linkTo(address, message.type === "snapshot-chunk" ? SNAPSHOTS : MESSAGES);
    if ((stream?.writableLength ?? waiting.length) >= QUEUED_FRAMES_MAX) return;
    const frame = frameParts(message, { clusterId: clusterId(), incarnation }, this.#checksum);
    if (stream) stream.write(frame);
    else waiting.push(frame);
  }

  #watch(stream: Duplex, id: string): void {
    this.#newestIncoming.set(id, stream);
    stream.once("close", () => {
      if (this.#newestIncoming.get(id) !== stream) return;
      this.#newestIncoming.delete(id);
      this.#ports.disconnected?.(id);
    });
  }

  #received(frame: Buffer, sender: string): void {
    const clusterId = this.#ports.clusterId();
    if (clusterId === "") return;
    // Convert to a plain Uint8Array, because decoders rely on `slice` to copy, and `Buffer.slice` does not.
    const read = decodeFrame(new Uint8Array(frame.buffer, frame.byteOffset, frame.length), clusterId, this.#checksum);
    if (read.type === "message" && read.message.from === sender) this.#ports.receive(read.message);
  }

  #linkTo(address: string, service: string): Link {
    const key = `${service} ${address}`;
    const known = this.#links.get(key);
    if (known) return known;
    const link: Link = { waiting: [] };
    const forget = (): void => void this.#links.delete(key);
    this.#links.set(key, link);
    void this.#ports.peers.open(address, service).then((opened) => {
      if (!opened.ok) return void this.#ports.timers.after(RECONNECT_MS, forget);
      link.stream = opened.value.once("close", forget).resume();
      for (const frame of link.waiting.splice(0)) link.stream.write(frame);
    });
    return link;
  }
}
