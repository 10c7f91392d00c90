import type { Writable } from "node:stream";
import { err, type Result } from "#core/base";
import { NodeDown } from "#core/rpc";
import { empty } from "#core/schema";
import { encodeBinary, encodeShortLived } from "#core/wire";
import { beyond } from "./memory.ts";
import { type MemoryPort, sizeOf } from "./message-reader.ts";

/** Longer messages are sent in pieces, and the node is asked for a receipt whenever this much has been sent. */
const PIECE_BYTES = 32 * 1024;
/** The maximum number of missing receipts. It limits the data behind which the answer to a heartbeat can wait. */
const RECEIPTS_MAX = 3;
/** The maximum number of messages that the connection has not taken yet. */
const UNSENT_MAX = 512;
/** The maximum number of batches and answers that wait for their turn. */
const QUEUED_MAX = 4096;
/** If more is waiting when the next batch is due, the node is too slow. The batch that is being sent does not count. */
const WAITING_BYTES_MAX = 32 * 1024 * 1024;
/** While answers of this size are unsent, no further requests are read. */
const UNSENT_ANSWER_BYTES_MAX = 4 * 1024;
/** This much needs no shared memory, so that heartbeats and ordinary changes get through when others have used it up. */
const INCLUDED_BYTES = 64 * 1024;

const UNREAD = err("too_many", "the node reads its messages too slowly");
const NO_MEMORY = err("too_many", "the server holds too many messages that nodes have not read yet");

interface OutboxPorts {
  readonly memory: MemoryPort;
  /** Ends the stream and closes the outbox. When the node connects again, it receives all its allocations. */
  readonly giveUp: (reason: Result<never>) => void;
  readonly answerSent: () => void;
}

interface Queued {
  readonly messages: Uint8Array[];
  readonly bytes: number;
}

/**
 * Sends messages to a node. A list of allocations can take minutes on a slow network, and the node's heartbeats must be
 * answered meanwhile. The flow control of HTTP/2 does not ensure this, because a relaying server or a load balancer has
 * buffers of its own. The node therefore confirms what it has read, and the rest waits here.
 */
export class NodeOutbox {
  /** Whether the node joins pieces and sends receipts. Older clients get everything at once. */
  isPaced = false;
  readonly #stream: Writable;
  readonly #ports: OutboxPorts;
  readonly #memory: MemoryPort;
  #chargedBytes = 0;
  #queue: Queued[] = [];
  #queuedBytes = 0;
  #unsentBytes = 0;
  #unsentAnswerBytes = 0;
  /** The length of the part of the first queued message that has been sent. */
  #offset = 0;
  #bytesSinceReceipt = 0;
  #missingReceipts = 0;
  #isClosed = false;

  constructor(stream: Writable, ports: OutboxPorts) {
    this.#stream = stream;
    this.#ports = ports;
    this.#memory = beyond(INCLUDED_BYTES, ports.memory);
  }

  /** Answers that wait behind allocations do not count, because a node on a slow network must still be heard. */
  get hasUnreadAnswers(): boolean {
    return this.#unsentAnswerBytes > UNSENT_ANSWER_BYTES_MAX && !this.hasUnsentList;
  }

  get hasUnsentList(): boolean {
    return this.#unsentBytes - this.#unsentAnswerBytes >= PIECE_BYTES;
  }

  /** Sends a message ahead of the queued ones. */
  sendNow(down: Partial<NodeDown>): void {
    this.#write(this.#encode(down), down.callId !== undefined);
  }

  sendInOrder(downs: readonly Partial<NodeDown>[]): void {
    if (this.#isClosed) return;
    if (this.#isFullFor(downs)) return this.#ports.giveUp(UNREAD);
    if (!this.isPaced) return downs.forEach((down) => this.sendNow(down));
    const messages = downs.map((down) => this.#encode(down));
    const bytes = messages.reduce((sum, { length }) => sum + length, 0);
    this.#queue.push({ messages, bytes });
    this.#queuedBytes += bytes;
    this.#updateCharge();
    this.#flush();
  }

  receiptArrived(): void {
    this.#missingReceipts = Math.max(0, this.#missingReceipts - 1);
    this.#flush();
  }

  close(): void {
    this.#isClosed = true;
    this.#queue = [];
    this.#updateCharge();
  }

  #updateCharge(): void {
    const moreBytes = (this.#isClosed ? 0 : this.#queuedBytes + this.#unsentBytes) - this.#chargedBytes;
    if (moreBytes <= 0) this.#memory.release(-moreBytes);
    else if (!this.#memory.take(moreBytes)) return this.#ports.giveUp(NO_MEMORY);
    this.#chargedBytes += moreBytes;
  }

  #isFullFor([first]: readonly Partial<NodeDown>[]): boolean {
    const waitingBytes = this.#unsentBytes + this.#queuedBytes - (this.#queue[0]?.bytes ?? 0);
    return this.#queue.length >= QUEUED_MAX || (first?.allocations !== undefined && waitingBytes > WAITING_BYTES_MAX);
  }

  #flush(): void {
    for (let first = this.#queue[0]; first && this.#missingReceipts < RECEIPTS_MAX; first = this.#queue[0]) {
      const [message] = first.messages;
      if (message && this.#sendPieceOf(message)) first.messages.shift();
      if (first.messages.length === 0) this.#queuedBytes -= this.#queue.shift()?.bytes ?? 0;
      if (this.#bytesSinceReceipt >= PIECE_BYTES) this.#askForReceipt();
    }
  }

  /** Returns true when all of the message has been sent. */
  #sendPieceOf(message: Uint8Array): boolean {
    const piece = message.subarray(this.#offset, this.#offset + PIECE_BYTES);
    const isLastPiece = this.#offset + piece.length === message.length;
    this.#offset = isLastPiece ? 0 : this.#offset + piece.length;
    this.#bytesSinceReceipt += piece.length;
    if (piece.length === message.length) this.#write(message);
    else this.sendNow({ piece, isLastPiece });
    return isLastPiece;
  }

  #askForReceipt(): void {
    this.#bytesSinceReceipt = 0;
    this.#missingReceipts++;
    this.sendNow({ wantsReceipt: true });
  }

  #encode(down: Partial<NodeDown>): Uint8Array {
    // `encodeShortLived` returns a part of a large shared buffer, which a waiting message would keep in memory.
    const isIdle = this.#queue.length === 0 && this.#stream.writableLength === 0;
    return (isIdle ? encodeShortLived : encodeBinary)(NodeDown, empty(NodeDown, down));
  }

  #write(bytes: Uint8Array, isAnswer = false): void {
    if (this.#isClosed) return;
    if (this.#stream.writableLength >= UNSENT_MAX) return this.#ports.giveUp(UNREAD);
    const size = sizeOf(bytes);
    this.#unsentBytes += size;
    if (isAnswer) this.#unsentAnswerBytes += size;
    this.#stream.write(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length), () => {
      this.#unsentBytes -= size;
      this.#updateCharge();
      if (!isAnswer) return;
      this.#unsentAnswerBytes -= size;
      this.#ports.answerSent();
    });
    this.#updateCharge();
  }
}
