import { setFlagsFromString } from "node:v8";

/**
 * Makes V8 create every object in the young generation of its heap, which keeps its minor collections short
 * (docs/decisions/0245-servers-turn-off-pretenuring.md). Call this only after the agent has loaded its code, because V8
 * refuses bytecode that was saved with other flags.
 */
export function stopPretenuring(): void {
  setFlagsFromString("--no-allocation-site-pretenuring");
}

/** Runs `work` without pretenuring while the agent starts. Afterwards, V8 accepts saved bytecode again. */
export function withoutPretenuring<T>(work: () => T): T {
  stopPretenuring();
  try {
    return work();
  } finally {
    setFlagsFromString("--allocation-site-pretenuring");
  }
}
