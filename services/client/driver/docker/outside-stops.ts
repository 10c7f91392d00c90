import { createInterface } from "node:readline";
import type { Daemon } from "./daemon.ts";

const RETRY_MS = 1_000;
/** The daemon sends the last events of a container just after its exit, unless it has forgotten them. */
const LAST_EVENTS_MS = 2_000;
/** Short pauses keep a stall of the agent from using up the wait. */
const LOOK_EVERY_MS = 20;

/**
 * Finds out from dockerd's events whether somebody else has stopped a container, which its exit status does not show.
 * Only the event `stop` proves that. This driver never causes it, because it ends containers with signals, and a signal
 * alone may mean anything to a task.
 */
export class OutsideStops {
  readonly #daemon: Daemon;
  readonly #containerId: string;
  readonly #changed: (isStopped: boolean) => void;
  #isStopped: boolean;
  #hasDied = false;
  /** A stop begins with a signal, so without one there is no need to wait for its event. */
  #hasOutsideSignal = false;
  /** The number of this agent's signals whose events have not arrived yet. */
  #ownSignals = 0;

  constructor(daemon: Daemon, containerId: string, isStopped: boolean, changed: (isStopped: boolean) => void) {
    this.#daemon = daemon;
    this.#containerId = containerId;
    this.#isStopped = isStopped;
    this.#changed = changed;
  }

  /** The stream has to be open all the time, because a daemon that shuts down accepts no requests and keeps no events. */
  async follow(signal: AbortSignal): Promise<void> {
    const filters = JSON.stringify({ container: [this.#containerId], event: ["start", "kill", "die", "stop"] });
    while (!signal.aborted) {
      await this.#read({ since: 1, filters }, signal).catch(() => undefined);
      this.#ownSignals = 0;
      await this.#daemon.pause(RETRY_MS, signal);
    }
  }

  countOwnSignals(change: 1 | -1): void {
    this.#ownSignals = Math.max(0, this.#ownSignals + change);
  }

  /** Call this after the exit of the container. */
  async wasStopped(signal: AbortSignal): Promise<boolean> {
    const isKnown = (): boolean => this.#isStopped || (this.#hasDied && !this.#hasOutsideSignal);
    for (let waitedMs = 0; waitedMs < LAST_EVENTS_MS && !isKnown() && !signal.aborted; waitedMs += LOOK_EVERY_MS)
      await this.#daemon.pause(LOOK_EVERY_MS, signal);
    return this.#isStopped;
  }

  async #read(query: object, signal: AbortSignal): Promise<void> {
    const input = await this.#daemon.stream("GET", "/events", query, signal);
    try {
      for await (const line of createInterface({ input })) this.#note((JSON.parse(line) as { Action?: string }).Action);
    } finally {
      input.destroy();
    }
  }

  #note(action: string | undefined): void {
    if (action === "kill") {
      this.#hasOutsideSignal ||= this.#ownSignals === 0;
      this.countOwnSignals(-1);
    }
    if (action === "die") this.#hasDied = true;
    // After `docker restart`, the earlier stop says nothing about the next exit.
    if (action === "start") this.#hasDied = this.#hasOutsideSignal = false;
    const isStopped = action === "stop" || (this.#isStopped && action !== "start");
    if (isStopped === this.#isStopped) return;
    this.#isStopped = isStopped;
    this.#changed(isStopped);
  }
}
