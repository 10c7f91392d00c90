import { systemError } from "#client/process";
import type { Kernel } from "./kernel.ts";

/** The maximum duration of one wait. A thread that is still waiting delays the exit of the process. */
const WAIT_MS = 1000;
/**
 * The pause after a turn with little output. It lets the output of tasks that write single lines accumulate, so that
 * they are served together.
 */
const PAUSE_MS = 10;

/** Reads some of the available data. Returns true if there is probably more. */
type OnReady = () => boolean;

/** Reports which of many descriptors have something to read, without reading it. One thread waits for all of them. */
export class Readiness {
  readonly #kernel: Kernel;
  readonly #epoll: number;
  readonly #watched = new Map<number, OnReady>();
  #lastToken = 0;
  #isUnderway = false;

  /** Throws if the system has no descriptor left. */
  constructor(kernel: Kernel) {
    this.#kernel = kernel;
    this.#epoll = kernel.createEpoll();
    if (this.#epoll < 0) throw systemError("epoll_create1", this.#epoll);
  }

  /**
   * Calls `onReady` whenever `descriptor` can be read, until the returned function is called. Throws if the system
   * refuses.
   */
  watch(descriptor: number, onReady: OnReady): () => void {
    const token = ++this.#lastToken;
    const added = this.#kernel.addToEpoll(this.#epoll, descriptor, token);
    if (added < 0) throw systemError("epoll_ctl", added);
    this.#watched.set(token, onReady);
    this.#wait();
    return () => {
      this.#watched.delete(token);
      this.#kernel.removeFromEpoll(this.#epoll, descriptor);
    };
  }

  #wait(): void {
    if (this.#isUnderway || this.#watched.size === 0) return;
    this.#isUnderway = true;
    this.#kernel.awaitEpoll(this.#epoll, WAIT_MS, (tokens) => this.#serve(tokens));
  }

  #serve(tokens: readonly number[]): void {
    let isBusy = tokens.length === 0;
    for (const token of tokens) isBusy = this.#watched.get(token)?.() === true || isBusy;
    const again = (): void => {
      this.#isUnderway = false;
      this.#wait();
    };
    if (isBusy) again();
    else setTimeout(again, PAUSE_MS);
  }
}
