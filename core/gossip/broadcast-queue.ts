import { encodeMessage, MESSAGE_OVERHEAD } from "./codec.ts";
import type { News } from "./message.ts";
import { PACKET_BYTES_MAX } from "./options.ts";

interface Rumour {
  readonly topic: string;
  readonly bytes: Uint8Array;
  readonly order: number;
  transmits: number;
}

const RUMOURS_MAX = 4_096;

/**
 * Returns how many times each member repeats a piece of news, so that it reaches all members with high probability
 * (SWIM §4.1).
 */
export function retransmitLimit(multiplier: number, members: number): number {
  return multiplier * Math.ceil(Math.log10(members + 1));
}

/**
 * The news that this member adds to its packets. News that was sent least often goes first, and among those the newest.
 * Newer news about a member replaces older news about it. If the queue is full, the news that was sent most often is
 * dropped.
 */
export class BroadcastQueue {
  readonly #byTopic = new Map<string, Rumour>();
  #order = 0;

  get size(): number {
    return this.#byTopic.size;
  }

  add(topic: string, news: News): void {
    const bytes = encodeMessage(news);
    // News that is too large for a datagram would never be sent, and would therefore stay in the queue.
    if (bytes.length > PACKET_BYTES_MAX) return;
    this.#order++;
    this.#byTopic.set(topic, { topic, bytes, order: this.#order, transmits: 0 });
    if (this.#byTopic.size > RUMOURS_MAX) this.#drop();
  }

  /** Returns news that fits into `room` bytes, and counts each piece as sent once more. */
  take(room: number, limit: number): Uint8Array[] {
    if (this.#byTopic.size === 0) return [];
    const picked: Uint8Array[] = [];
    let left = room;
    for (const rumour of this.#ranked()) {
      const cost = rumour.bytes.length + MESSAGE_OVERHEAD;
      if (cost > left || picked.length >= 200) continue;
      left -= cost;
      picked.push(rumour.bytes);
      if (++rumour.transmits >= limit) this.#byTopic.delete(rumour.topic);
    }
    return picked;
  }

  #ranked(): Rumour[] {
    return [...this.#byTopic.values()].sort(
      (left, right) => left.transmits - right.transmits || right.order - left.order,
    );
  }

  #drop(): void {
    const last = this.#ranked().at(-1);
    if (last !== undefined) this.#byTopic.delete(last.topic);
  }
}
