import type { Logger } from "#core/base";

/** If a write has waited for longer than this, the log has stalled, and the reports of nodes do not reach the state. */
const STALL_MS = 5000;

interface StallPorts {
  readonly writeWaitMs: () => number;
  readonly logger: Logger;
}

/** Describes the stall of a log whose oldest write has waited for this long. Returns undefined if there is no stall. */
export function describeStall(writeWaitMs: number): string | undefined {
  if (writeWaitMs <= STALL_MS) return undefined;
  return `the Raft log has not completed a write for ${STALL_MS / 1000} s, so all changes wait`;
}

/** Notices when the log keeps writes waiting. A disk that hangs reports no error, so nothing else would say why. */
export class LogStall {
  #isStalled = false;

  /** Returns whether the log has stalled, and logs when a stall begins and when it ends. */
  check({ writeWaitMs, logger }: StallPorts): boolean {
    const stall = describeStall(writeWaitMs());
    const isStalled = stall !== undefined;
    if (isStalled === this.#isStalled) return isStalled;
    this.#isStalled = isStalled;
    if (!isStalled) logger.log("info", "the Raft log completes writes again");
    else
      logger.log("warn", stall, {
        hint: "check whether the disks of the servers hang, or are frozen for a backup",
      });
    return isStalled;
  }
}
