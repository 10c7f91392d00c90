import type { ApiRequest } from "#core/api";
import { err, type Result } from "#core/base";

/** These requests change nothing. They use PUT or POST only because they have a body. */
const QUESTIONS =
  /^\/v1\/(?:search(?:\/fuzzy)?|client\/logs\/pages|jobs\/parse|validate\/job|job\/[^/?]+\/plan)(?:\?|$)/;

export function isWrite({ method, path }: ApiRequest): boolean {
  return method !== "GET" && !QUESTIONS.test(path);
}

interface OpenRequest {
  /** Says whether this is a write that may have reached the agent. */
  readonly hasWritten: () => boolean;
  /** Is called at the interrupt, with the failure that the request reports if it gives up. */
  readonly interrupt: (refusal: Result<never>) => void;
}

/** Passes Ctrl-C on to the open requests of a command, and knows whether the command may have changed something. */
export class Interruption {
  readonly #signal: AbortSignal | undefined;
  readonly #open = new Set<OpenRequest>();
  #hasWritten = false;

  constructor(signal: AbortSignal | undefined) {
    this.#signal = signal;
    signal?.addEventListener("abort", () => this.#interrupt(), { once: true });
  }

  /** After the interrupt, this is the answer to every new request. */
  get refusal(): Result<never> | undefined {
    return this.#signal?.aborted ? this.#failure() : undefined;
  }

  /** Returns the function to call when the request has ended. */
  watch(request: OpenRequest): () => void {
    this.#open.add(request);
    return () => {
      if (this.#open.delete(request)) this.#hasWritten ||= request.hasWritten();
    };
  }

  #interrupt(): void {
    const open = [...this.#open];
    this.#open.clear();
    this.#hasWritten ||= open.some((request) => request.hasWritten());
    for (const request of open) request.interrupt(this.#failure());
  }

  #failure(): Result<never> {
    if (!this.#hasWritten) return err("cancelled", "the command was interrupted, and nothing was changed");
    return err("cancelled", "the command was interrupted, but a change that it had sent before may have taken effect", {
      hint: "the servers continue with this change if they have accepted it; check that before you repeat the command",
    });
  }
}
