import { type Clock, err, ok, type Result } from "#core/base";
import type { ChangeSet, Store } from "#core/store";
import type { EventBatch, RegionEvent } from "./event.ts";
import { allocationEvents, rowEvents } from "./from-changes.ts";
import { eventFilter, type Interest, wantsAllocations } from "./interest.ts";

const SUBSCRIBERS_MAX = 1024;
const SUBSCRIBERS_PER_OWNER_MAX = 64;
/** The maximum number of events in the history, and of unread events per subscriber. */
const EVENTS_MAX = 20_000;
/**
 * The maximum size of the log entries that are applied while an event stays unread. An event keeps old versions of rows
 * in memory, such as the job of its allocation. Measuring them would be expensive, but they all came through the log.
 */
const LAG_BYTES_MAX = 128 * 1024 * 1024;
/**
 * The maximum number of allocation changes per minute that are added to the history while nobody subscribes to
 * allocations. These events are expensive, because each holds a copy of its allocation.
 */
const UNWATCHED_COPIES_MAX = 200;
const MINUTE_MS = 60_000;

/** The events that one subscriber has not read yet. */
export class Subscription {
  readonly interest: Interest;
  readonly #isOfInterest: (event: RegionEvent) => boolean;
  readonly #fromIndex: number;
  readonly #wake: () => void;
  #unread: EventBatch[] = [];
  #count = 0;
  #lagBytes = 0;
  #end: Result<never> | undefined;

  constructor(interest: Interest, fromIndex: number, wake: () => void) {
    this.interest = interest;
    this.#isOfInterest = eventFilter(interest);
    this.#fromIndex = fromIndex;
    this.#wake = wake;
  }

  offer({ index, events: all }: EventBatch): void {
    if (this.#end || index < this.#fromIndex) return;
    const events = all.filter(this.#isOfInterest);
    if (events.length === 0) return;
    this.#count += events.length;
    if (this.#count > EVENTS_MAX) return this.#cutOff(`more than ${EVENTS_MAX} events were not read in time`);
    this.#unread.push({ index, events });
    this.#wake();
  }

  noteEntry(bytes: number): void {
    if (this.#unread.length === 0) return;
    this.#lagBytes += bytes;
    if (this.#lagBytes > LAG_BYTES_MAX)
      this.#cutOff(`the reader has fallen behind by more than ${LAG_BYTES_MAX / 1024 / 1024} MiB of changes`);
  }

  end(reason: string): void {
    this.#end = err("unavailable", `${reason}; subscribe again`);
    this.#wake();
  }

  take(): Result<readonly EventBatch[]> {
    if (this.#end) return this.#end;
    this.#count = this.#lagBytes = 0;
    return ok(this.#unread.splice(0));
  }

  #cutOff(reason: string): void {
    this.#unread = [];
    this.#end ??= err("too_many", `${reason}; subscribe again with fewer topics`);
    this.#wake();
  }
}

/** Passes events to subscribers, and keeps the latest ones for subscribers who resume at an index. */
export class EventBroker {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #batchesMax: number;
  readonly #subscriptions = new Set<Subscription>();
  readonly #history: EventBatch[] = [];
  #historyCount = 0;
  #allocationReaders = 0;
  #copiesLeft = 0;
  #refillMs = -Infinity;
  /** The index of the latest log entry whose allocation events were skipped. */
  #gapIndex = 0;

  constructor(clock: Pick<Clock, "monotonicMs">, batchesMax: number) {
    this.#clock = clock;
    this.#batchesMax = batchesMax;
  }

  changed(changes: ChangeSet, store: Store): void {
    for (const subscription of this.#subscriptions) subscription.noteEntry(changes.entryBytes ?? 0);
    const needsCopies = changes.allocations.length > 0 || changes.rows.some((row) => row.services);
    const isCopied = needsCopies && (this.#allocationReaders > 0 || this.#mayCopy(changes.allocations.length));
    if (needsCopies && !isCopied) this.#gapIndex = changes.index;
    const events = rowEvents(changes, store);
    if (isCopied) for (const event of allocationEvents(changes, store)) events.push(event);
    if (events.length === 0) return;
    const batch = { index: changes.index, events };
    for (const subscription of this.#subscriptions) subscription.offer(batch);
    this.#history.push(batch);
    this.#historyCount += events.length;
    while (this.#history.length > this.#batchesMax || this.#historyCount > EVENTS_MAX)
      this.#historyCount -= this.#history.shift()?.events.length ?? 0;
  }

  /**
   * Subscribes to the events from `index` on, or only to future events if `index` is 0. If the history is incomplete,
   * the stream begins at a later index, so that it never has a gap.
   */
  subscribe(interest: Interest, index: number, wake: () => void): Result<Subscription> {
    if (this.#subscriptions.size >= SUBSCRIBERS_MAX)
      return err("too_many", `this server already has ${SUBSCRIBERS_MAX} event streams`, {
        hint: "close some of them",
      });
    const others = [...this.#subscriptions].filter((other) => other.interest.owner === interest.owner);
    if (interest.owner !== undefined && others.length >= SUBSCRIBERS_PER_OWNER_MAX)
      return err("too_many", `callers with these policies already have ${SUBSCRIBERS_PER_OWNER_MAX} event streams`, {
        hint: "ask for several topics in one stream",
      });
    const needsCopies = wantsAllocations(interest);
    const subscription = new Subscription(interest, needsCopies ? Math.max(index, this.#gapIndex + 1) : index, wake);
    if (index > 0) for (const batch of this.#history) subscription.offer(batch);
    this.#subscriptions.add(subscription);
    if (needsCopies) this.#allocationReaders++;
    return ok(subscription);
  }

  unsubscribe(subscription: Subscription): void {
    if (!this.#subscriptions.delete(subscription) || !wantsAllocations(subscription.interest)) return;
    this.#allocationReaders--;
    // Keep copying for a minute, because the subscriber may be about to resume after a broken connection.
    this.#refill(EVENTS_MAX);
  }

  endStreams(reason: string): void {
    for (const subscription of this.#subscriptions) subscription.end(reason);
  }

  /** Ends all streams and clears the history. Restoring a snapshot skips events, so both would have a gap. */
  stateReplaced(): void {
    this.#history.length = this.#historyCount = 0;
    this.endStreams("a snapshot has replaced the state of this server");
  }

  #mayCopy(count: number): boolean {
    if (this.#clock.monotonicMs() >= this.#refillMs) this.#refill(UNWATCHED_COPIES_MAX);
    if (count > this.#copiesLeft) return false;
    this.#copiesLeft -= count;
    return true;
  }

  #refill(copies: number): void {
    this.#copiesLeft = copies;
    this.#refillMs = this.#clock.monotonicMs() + MINUTE_MS;
  }
}
