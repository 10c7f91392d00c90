import type { Writable } from "node:stream";
import type { Timers } from "#core/base";

const BATCH_MS = 50;
/** With fewer messages in one interval, none of them is delayed. */
const BUSY_MESSAGES = 8;

/**
 * Collects the messages that a busy follower relays for its nodes. Waking up and reading a packet costs the leader more
 * than answering a heartbeat, and messages that are written together share a packet.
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
