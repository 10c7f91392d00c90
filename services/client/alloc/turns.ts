import { Turns } from "#core/base";
import type { AllocEnvironment } from "./contract.ts";

/**
 * Lets allocations alternate, so that many tasks hold up neither heartbeats nor other allocations. A turn of the event
 * loop admits only one step, because the step follows an `await`, where `Turns` cannot measure it. The number of tasks
 * bounds the queue.
 */
export function allocTurns(): AllocEnvironment["turn"] {
  const turns = new Turns(setImmediate, { countMax: 1 });
  return (allocId) => new Promise((resolve) => turns.add(resolve, allocId));
}
