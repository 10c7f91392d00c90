import { ok, type Result } from "#core/base";
import type { Entry } from "#core/raft";
import type { Disk, LogIdentity } from "./disk.ts";
import { type LogVisitor, type Recovery, recoverLog } from "./recover.ts";

export interface CollectedLog {
  readonly recovery: Recovery;
  /** The entries after `recovery.baseIndex`, copied out of the files. */
  readonly entries: readonly Entry[];
}

/** Recovers the log with all its entries in memory, which is the form that core/raft needs. */
export function collectLog(
  disk: Disk,
  identity: Omit<LogIdentity, "incarnation">,
  snapshotIndex: number,
): Result<CollectedLog> {
  const collector = new Collector();
  const recovery = recoverLog(disk, identity, snapshotIndex, collector);
  return recovery.ok ? ok({ recovery: recovery.value, entries: collector.entries }) : recovery;
}

class Collector implements LogVisitor {
  readonly entries: Entry[] = [];
  #baseIndex = 0;

  begin(index: number): void {
    this.#baseIndex = index;
    this.entries.length = 0;
  }

  entry(index: number, term: number, kind: Entry["kind"], data: Uint8Array): void {
    this.entries.push({ index, term, kind, data: data.slice() });
  }

  truncateAfter(index: number): void {
    this.entries.length = index - this.#baseIndex;
  }
}
