import type { Semaphore } from "#core/base";

/** Runs `work` as soon as there is room. Namespaces that wait for room take turns. */
export async function inTurn<T>(turns: Semaphore, namespace: string, work: () => Promise<T>): Promise<T> {
  await new Promise<void>((begin) => turns.acquire(begin, namespace));
  return work().finally(() => turns.release());
}
