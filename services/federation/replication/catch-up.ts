import type { RulesCursor } from "#core/model";
import type { LocalRules } from "./local-rules.ts";
import { messages } from "./messages.ts";

const QUESTION_TIMEOUT_MS = 1000;
const COPY_TIMEOUT_MS = 2000;
/**
 * The minimum time between two queries to the authority. It limits the load that requests with unknown tokens cause.
 */
const SPACING_MS = 50;
/** After a failure, requests skip the wait for this long, or until new rules arrive from the authority. */
const PAUSE_MS = 5000;

/** Lets requests wait until this server has every write that the authority had acknowledged when they arrived. */
export class CatchUp {
  readonly #local: LocalRules;
  #running: Promise<unknown> = Promise.resolve();
  /**
   * The next query to the authority, which all waiting callers share. They cannot join a query that is already running,
   * because its answer may predate their requests.
   */
  #next: Promise<void> | undefined;
  #pause: { readonly untilMs: number; readonly cursor: unknown } | undefined;

  constructor(local: LocalRules) {
    this.#local = local;
  }

  /** Ends the pause after a failure, because the authority has answered again. */
  resume(): void {
    this.#pause = undefined;
  }

  wait(): Promise<void> {
    if (!this.#mayAsk) return Promise.resolve();
    return (this.#next ??= this.#running.then(() => {
      this.#next = undefined;
      const asked = this.#mayAsk ? this.#ask() : undefined;
      this.#running = Promise.all([asked, this.#local.until(() => false, SPACING_MS)]);
      return asked;
    }));
  }

  get #mayAsk(): boolean {
    const { ports, state, authoritativeRegion: region } = this.#local;
    const pause = this.#pause;
    if (pause && pause.cursor === (state?.cursor ?? null) && ports.clock.monotonicMs() < pause.untilMs) return false;
    return region !== ports.regions.own && ports.regions.isReachable(region);
  }

  async #ask(): Promise<void> {
    const local = this.#local;
    const { regions, clock } = local.ports;
    const options = { timeoutMs: QUESTION_TIMEOUT_MS };
    const head = await regions.send(local.authoritativeRegion, messages.head, { authority: local.authority }, options);
    if (head.ok) local.noteContact();
    // An `unavailable` answer starts no pause. It does not keep requests waiting, and the region may be ready a moment
    // later.
    const isDone = head.ok
      ? await local.until(() => this.#has(head.value), COPY_TIMEOUT_MS)
      : head.failure.code === "unavailable";
    if (!isDone) this.#pause = { untilMs: clock.monotonicMs() + PAUSE_MS, cursor: local.state?.cursor ?? null };
  }

  #has({ historyId, index }: RulesCursor): boolean {
    const cursor = this.#local.state?.cursor;
    return cursor?.historyId === historyId && cursor.index >= index;
  }
}
