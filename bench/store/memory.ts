import { setTimeout as sleep } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/** Returns the resident memory of this process after a full garbage collection. */
export async function settledBytes(): Promise<number> {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc") as () => void;
  for (let round = 0; round < 2; round++) {
    collect();
    // Give the background threads of the collector time to return the freed memory to the system.
    await sleep(200);
  }
  return process.memoryUsage.rss();
}
