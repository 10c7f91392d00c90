import { constants, cpSync, existsSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { err, failureOf, type Logger, ok, type Result } from "#core/base";
import { collectLog, lossAdvice, lossOf, LogWriter } from "#core/log";
import { restoreNewest } from "#server/consensus";
import { RealDisk, SEGMENT_BYTES } from "#server/log";
import { SnapshotFolder } from "#server/snapshot";
import { type DataDirectory, openDataDirectory, serverIdentity } from "./data-directory.ts";
import { acceptedLossMark } from "./raft-recovery.ts";
import { systemClock, systemRandom } from "#cli/platform";

/**
 * Lets the only server of a region continue without entries that it has lost. It copies the damaged log, and then
 * begins a new segment after the last remaining entry, or deletes the log if no entry remains. `after` must be the
 * index of that entry, or 0, so that the operator cannot accept a larger loss than the one that was reported. Returns
 * the path of the copy.
 */
export function acceptLoss(logFolder: string, after: number, logger: Logger): Result<string> {
  const root = resolve(logFolder, "../..");
  if (!existsSync(join(root, "server", "identity.json")))
    return err("not_found", `${logFolder} is not the log of a data directory`, {
      hint: "name the data directory, or its folder server/raft",
    });
  const directory = openDataDirectory(root, {});
  if (!directory.ok) return directory;
  try {
    return new Acceptance(directory.value, after).run(logger);
  } catch (error) {
    return err("io", `${logFolder}: ${failureOf(error).message}`, {
      hint: "make sure that the disk has room for a copy of the log",
    });
  }
}

class Acceptance {
  readonly #directory: DataDirectory;
  readonly #after: number;

  constructor(directory: DataDirectory, after: number) {
    this.#directory = directory;
    this.#after = after;
  }

  run(logger: Logger): Result<string> {
    const folder = this.#directory.raft;
    const identity = serverIdentity(this.#directory, systemRandom);
    if (!identity.ok) return identity;
    const snapshots = new SnapshotFolder(this.#directory.snapshots, systemClock);
    const snapshot = restoreNewest(snapshots, logger).snapshot ?? { index: 0, term: 0 };
    const disk = new RealDisk(folder);
    const collected = collectLog(disk, identity.value, snapshot.index);
    if (!collected.ok) return collected;
    const { recovery } = collected.value;
    const loss = lossOf(recovery, snapshot.index);
    if (loss === undefined) return err("invalid", `${folder}: no entries are lost; start the server`);
    if (loss.after !== this.#after)
      return err("invalid", `${folder}: ${loss.message}`, { field: "-after", hint: lossAdvice(loss, folder) });
    const copy = this.#copy();
    if (loss.after === 0) {
      writeFileSync(acceptedLossMark(this.#directory), "");
      rmSync(folder, { recursive: true });
      return ok(copy);
    }
    // The log may have lost the record of the latest term, so use the snapshot's term if that is higher.
    const term = Math.max(recovery.hardState.term, snapshot.term);
    // A new segment records the changed hard state in its header, so that it does not depend on a single slot.
    const hardState = { ...recovery.hardState, term, mustReach: 0 };
    const accepted = { ...recovery, hardState, continuableBytes: undefined };
    const nowMs = systemClock.nowMs();
    const writer = new LogWriter(disk, { identity: identity.value, segmentBytes: SEGMENT_BYTES }, accepted, nowMs);
    if (recovery.end.index < snapshot.index) {
      const reset = { index: snapshot.index, term: snapshot.term };
      writer.write([{ epoch: 0, truncateAfter: undefined, reset, hardState: undefined, runs: [] }], nowMs);
      writer.sync();
    }
    disk.close();
    return ok(copy);
  }

  #copy(): string {
    const time = new Date(systemClock.nowMs()).toISOString().replace(/[:.]/g, "-");
    const copy = `${this.#directory.raft}-damaged-${time}`;
    cpSync(this.#directory.raft, copy, { recursive: true, mode: constants.COPYFILE_FICLONE });
    return copy;
  }
}
