import type { Writable } from "node:stream";
import type { Timers } from "#core/base";

const BATCH_MS = 50;
/** The number of messages in one interval at which batching begins. Below it, no message is delayed. */
const BUSY_MESSAGES = 8;

/**
 * Batches the messages that a busy follower relays for its nodes, so that several of them share a packet. That saves
 * the leader work, because waking up and reading a packet costs it more than answering a heartbeat.
 */
export class RelayBatches {
  readonly #timers: Timers;
  readonly #held: Writable[] = [];
  #messages = 0;
  #state: "idle" | "counting" | "busy" = "idle";

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  beforeWrite(relay: Writable): void {
    this.#messages++;
    if (this.#state === "idle") this.#beginInterval("counting");
    if (this.#state !== "busy") return;
    relay.cork();
    this.#held.push(relay);
  }

  #beginInterval(state: "counting" | "busy"): void {
    this.#state = state;
    this.#timers.after(BATCH_MS, () => {
      if (this.#messages >= BUSY_MESSAGES) this.#beginInterval("busy");
      else this.#state = "idle";
      this.#messages = 0;
      for (const relay of this.#held.splice(0)) relay.uncork();
    });
  }
}
