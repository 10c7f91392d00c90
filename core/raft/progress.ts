import type { ServerId } from "./entry.ts";
import type { SnapshotDescription } from "./message.ts";

/** An append that was sent and has not been answered. */
interface Inflight {
  readonly sequence: number;
  readonly previousIndex: number;
  readonly sentMs: number;
  /** Whether the size limit kept further entries out of this append. */
  readonly isFull: boolean;
}

/** A snapshot transfer to a follower. `sentMs` is the time at which the chunk at `offset` was last requested. */
export interface SnapshotTransfer {
  readonly snapshot: SnapshotDescription;
  offset: number;
  sentMs: number;
}

/**
 * In mode "probe" the leader sends one append at a time until one is accepted. In mode "replicate" it keeps several in
 * flight without waiting for answers. In mode "snapshot" it sends no appends.
 */
type Mode = "probe" | "replicate" | "snapshot";

const SMOOTHING = 1 / 8;
/** A follower that has ever confirmed an append within this time is assumed to be on the local network. */
const LAN_MS = 10;
/** The size limit of appends to a follower that has not proved to be fast. Heartbeats have to wait behind appends. */
const CAUTIOUS_APPEND_BYTES = 256 * 1024;
/** A follower counts as fast if it has confirmed its latest full append within this time. */
const FAST_MS = 20;

/** The leader's knowledge about one follower in its term. */
export class Progress {
  readonly id: ServerId;
  mode: Mode = "probe";
  /** The highest index up to which the follower's durable log is known to equal the leader's. */
  matchIndex = 0;
  nextIndex: number;
  /** The time of the follower's last answer in this term. */
  contactMs: number;
  heartbeatSentMs: number;
  transfer: SnapshotTransfer | undefined = undefined;
  #sequence = 0;
  #inflight: Inflight[] = [];
  #roundTripMs = 0;
  #acknowledgeMs = 0;
  #isNear = false;
  #isFast = false;

  constructor(id: ServerId, nextIndex: number, nowMs: number) {
    this.id = id;
    this.nextIndex = nextIndex;
    this.contactMs = nowMs;
    this.heartbeatSentMs = nowMs;
  }

  get inflight(): number {
    return this.#inflight.length;
  }

  /**
   * Returns the number of appends that may be in flight. If the round trip is short compared to the follower's sync, a
   * small number lets entries gather into larger batches. If the round trip is long, more appends keep the connection
   * busy.
   */
  window(least: number, most: number): number {
    // A nearby follower gets the minimum regardless of its round trip time, because a busy follower answers heartbeats
    // late and would seem far away.
    if (this.#isNear) return least;
    const syncMs = Math.max(this.#acknowledgeMs - this.#roundTripMs, 0.1);
    return Math.min(most, Math.max(least, 1 + Math.ceil(this.#roundTripMs / syncMs)));
  }

  canSend(least: number, most: number): boolean {
    if (this.mode === "snapshot") return false;
    return this.#inflight.length < (this.mode === "probe" ? 1 : this.window(least, most));
  }

  /** Returns the size limit of the next append. Large appends cost less work for each entry. */
  appendBytes(most: number): number {
    return this.#isFast ? most : Math.min(most, CAUTIOUS_APPEND_BYTES);
  }

  /** Records an append of `count` entries after `previousIndex`, and returns its sequence number. */
  sent(previousIndex: number, count: number, isFull: boolean, nowMs: number): number {
    this.#sequence++;
    this.#inflight.push({ sequence: this.#sequence, previousIndex, sentMs: nowMs, isFull });
    if (this.mode === "replicate") this.nextIndex = previousIndex + count + 1;
    return this.#sequence;
  }

  accepted(sequence: number, matchIndex: number, nowMs: number): void {
    for (let first = this.#inflight[0]; first !== undefined && first.sequence <= sequence; first = this.#inflight[0]) {
      if (first.sequence === sequence) this.#acknowledgeMs = smooth(this.#acknowledgeMs, nowMs - first.sentMs);
      this.#isNear ||= nowMs - first.sentMs < LAN_MS;
      if (first.isFull) this.#isFast = nowMs - first.sentMs < FAST_MS;
      this.#inflight.shift();
    }
    this.matchIndex = Math.max(this.matchIndex, matchIndex);
    this.nextIndex = Math.max(this.nextIndex, this.matchIndex + 1);
    if (this.mode === "probe") this.mode = "replicate";
  }

  /**
   * Returns the index before the refused append. Returns undefined if the refusal is stale, because that append was
   * already answered or given up.
   */
  refused(sequence: number): number | undefined {
    return this.#inflight.find((append) => append.sequence === sequence)?.previousIndex;
  }

  /** Tries again from `nextIndex`, one append at a time. `matchIndex` may fall, because a follower can lose entries. */
  probeFrom(nextIndex: number): void {
    this.mode = "probe";
    this.#isFast = false;
    this.transfer = undefined;
    this.#inflight = [];
    this.nextIndex = nextIndex;
    this.matchIndex = Math.min(this.matchIndex, nextIndex - 1);
  }

  /** True when the oldest append has been unanswered for so long that it counts as lost. */
  isOverdue(nowMs: number, heartbeatMs: number, electionMs: number): boolean {
    const oldest = this.#inflight[0];
    const limitMs = Math.min(electionMs, Math.max(heartbeatMs, 4 * this.#acknowledgeMs));
    return oldest !== undefined && nowMs - oldest.sentMs > limitMs;
  }

  /**
   * Describes everything that decides what the leader does next for this follower. Instead of times, the description
   * says only whether more than `electionMs` has passed.
   */
  describe(nowMs: number, electionMs: number): string {
    const isSilent = nowMs - this.contactMs > electionMs ? "silent" : "";
    const appends = this.#inflight.map(
      ({ sequence, previousIndex, sentMs }) =>
        `${sequence}@${previousIndex}${nowMs - sentMs > electionMs ? "late" : ""}`,
    );
    return `${this.id}${this.mode[0]}${this.matchIndex}.${this.nextIndex}.${this.#sequence}[${appends.join()}]${isSilent}`;
  }

  heartbeatAnswered(nowMs: number): void {
    this.#roundTripMs = smooth(this.#roundTripMs, nowMs - this.heartbeatSentMs);
  }

  beginSnapshot(snapshot: SnapshotDescription, nowMs: number): void {
    this.awaitSnapshot();
    this.transfer = { snapshot, offset: 0, sentMs: nowMs };
  }

  /** Stops sending to this follower until there is a snapshot to send. */
  awaitSnapshot(): void {
    this.mode = "snapshot";
    this.#inflight = [];
    this.transfer = undefined;
  }

  get isAwaitingSnapshot(): boolean {
    return this.mode === "snapshot" && this.transfer === undefined;
  }
}

function smooth(average: number, sample: number): number {
  return average === 0 ? sample : average + SMOOTHING * (sample - average);
}
