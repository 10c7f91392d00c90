import { Semaphore } from "#core/base";

/** All readers share this, as they share the event loop of the process. */
const turns = new Semaphore(1);

/**
 * Resolves in a turn of the event loop that no other caller gets. A task decides how many files its folders have, and its
 * owner how many requests read them. If all those requests worked in the same turn, the node would miss its heartbeats.
 * Callers take turns by `root`, the folder of their allocation, so that its readers cannot hold up those of others.
 */
export function ownTurn(root: string): Promise<void> {
  return new Promise((resolve) => {
    const begin = (): void => {
      resolve();
      turns.release();
    };
    turns.acquire(() => setImmediate(begin), root);
  });
}
