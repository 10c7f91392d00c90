import { type Failure, isCausedByNode, type Result } from "#core/base";

/** The pause before a write or a rendering is retried. It doubles with each attempt. */
const RETRY_FIRST_MS = 1000;
const RETRY_MAX_MS = 30_000;
/** A task that has not started gives up soon, because it loses nothing by moving to another node. */
export const RETRIES_BEFORE_START = 4;
/**
 * A timeout may mean that the node is stalled. But each retry runs in a worker that the node has just managed to start,
 * so after this many the template is to blame, and must not take any more time from others.
 */
const TIMEOUTS_MAX = 10;

export function retryPauseMs(retries: number): number {
  return Math.min(RETRY_FIRST_MS * 2 ** retries, RETRY_MAX_MS);
}

/** Whether the node or its template worker is to blame for a failure. */
export function isNodeTrouble(failure: Failure): boolean {
  return failure.code === "unavailable" || isCausedByNode(failure);
}

export function delayText(step: "rendered" | "written", hasStarted: boolean, { message }: Failure): string {
  const what = hasStarted ? "keeps its old file until the new one" : "waits until its file";
  return `The task ${what} can be ${step}: ${message}`;
}

/** Decides whether one round of renderings is repeated after a failure. */
export class RenderRetries {
  readonly warnings = new Map<string, string>();
  #retries = 0;
  #timeouts = 0;

  /** Returns the pause before the next attempt, or undefined if the results are final. Warns only once. */
  pauseMs(
    passes: ReadonlyMap<string, Result<unknown>>,
    hasStarted: boolean,
    warn: (text: string) => void,
  ): number | undefined {
    this.warnings.clear();
    for (const [id, pass] of passes) {
      if (pass.ok || !this.#admit(pass.failure, hasStarted)) continue;
      const text = delayText("rendered", hasStarted, pass.failure);
      this.warnings.set(id, text);
      if (this.#retries === 0) warn(text);
      return retryPauseMs(this.#retries++);
    }
    [this.#retries, this.#timeouts] = [0, 0];
    return undefined;
  }

  #admit(failure: Failure, hasStarted: boolean): boolean {
    if (failure.code === "timeout") return hasStarted && ++this.#timeouts < TIMEOUTS_MAX;
    return isNodeTrouble(failure) && (hasStarted || this.#retries < RETRIES_BEFORE_START);
  }
}
