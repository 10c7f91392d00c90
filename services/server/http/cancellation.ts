export interface Cancellable {
  cancel(): void;
}

/**
 * Tells the work for a request to stop. An `AbortSignal` with a listener takes more than 1 kB and is slow to create, so
 * one is created only for the requests that need it. Blocking queries do not.
 */
export class Cancellation implements Cancellable {
  #isCancelled = false;
  #controller: AbortController | undefined;
  #dependents: readonly Cancellable[] | undefined;

  get isCancelled(): boolean {
    return this.#isCancelled;
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.#isCancelled) this.#controller.abort();
    return this.#controller.signal;
  }

  /** Cancels `dependent` together with this object, or at once if that has already happened. */
  include(dependent: Cancellable): void {
    if (this.#isCancelled) dependent.cancel();
    else this.#dependents = this.#dependents ? [...this.#dependents, dependent] : [dependent];
  }

  cancel(): void {
    if (this.#isCancelled) return;
    this.#isCancelled = true;
    this.#controller?.abort();
    for (const dependent of this.#dependents ?? []) dependent.cancel();
  }
}
