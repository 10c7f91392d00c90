import { existsSync, readdirSync, renameSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { err, failureOf, ok, orThrow, type Result } from "#core/base";
import { persist, restoredAt } from "#core/fsm";
import { collectLog, LogWriter } from "#core/log";
import type { Store } from "#core/store";
import type { BackupKeys } from "#server/backup";
import { snapshotPieces } from "#server/consensus";
import { FileWrapper, replaceFile } from "#server/keyring";
import { RealDisk, SEGMENT_BYTES } from "#server/log";
import { SnapshotFolder } from "#server/snapshot";
import { syncFolder } from "#client/state";
import { systemClock, systemRandom } from "#cli/platform";
import { type DataDirectory, openDataDirectory, ownUid, serverIdentity } from "./data-directory.ts";

/** The place of the restored state in the log of the new cluster. */
const POSITION = { index: 1, term: 1 };

/** Checks that a backup may be restored into a data directory, without changing anything. */
export function checkRestoreTarget(root: string): Result<void> {
  try {
    const owner = statSync(root, { throwIfNoEntry: false })?.uid ?? ownUid();
    if (owner !== ownUid())
      return err("denied", `${root} belongs to another user (${owner})`, {
        hint: "run this command as the user of the agent, which must own the restored files",
      });
    const server = join(root, "server");
    // Every agent creates empty folders there, even if it runs no server.
    const names = existsSync(server) ? readdirSync(server, { recursive: true, encoding: "utf8" }) : [];
    if (names.every((name) => statSync(join(server, name)).isDirectory())) return ok(undefined);
    return err("conflict", `${server} already contains the state of a server`, {
      hint: "stop the agent and move that folder away, or choose another data directory",
    });
  } catch (error) {
    return err("io", `data directory ${root}: ${failureOf(error).message}`);
  }
}

/**
 * Gives a new server the state and the keys of a region. The server belongs to no cluster yet, and founds one with
 * servers that were restored from the same backup. Its folder appears in one step, so an interruption leaves no server
 * with a part of the state.
 */
export async function restoreDataDirectory(root: string, store: Store, keys: BackupKeys): Promise<Result<void>> {
  const directory = openDataDirectory(root, {});
  const checked = directory.ok ? checkRestoreTarget(root) : directory;
  if (!checked.ok) return checked;
  const staging = join(root, "restoring");
  try {
    rmSync(staging, { recursive: true, force: true });
    await writeServer(orThrow(openDataDirectory(staging, {})), store, keys);
    rmSync(join(root, "server"), { recursive: true });
    renameSync(join(staging, "server"), join(root, "server"));
    syncFolder(root);
    return ok(undefined);
  } catch (error) {
    return err("io", `data directory ${root}: ${failureOf(error).message}`, {
      hint: "make sure that the disk has room, and run the command again",
    });
  } finally {
    rmSync(staging, { recursive: true, force: true });
  }
}

async function writeServer(directory: DataDirectory, store: Store, keys: BackupKeys): Promise<void> {
  beginLogAfterSnapshot(directory);
  using state = persist(restoredAt(store, POSITION.index));
  const pieces = snapshotPieces({ ...POSITION, configuration: { members: [] } }, state);
  const snapshots = new SnapshotFolder(directory.snapshots, systemClock);
  orThrow(await snapshots.write(POSITION, pieces, new AbortController().signal));
  const keystore = new FileWrapper(directory.keystore);
  for (const key of Object.values(keys.WrappingKeys)) orThrow(await keystore.importKey(key));
  if (keys.GossipKeys.length > 0) replaceFile(directory.gossipKeys, JSON.stringify(keys.GossipKeys));
}

/** Without this record, the server would take a log that ends before its snapshot for a damaged one. */
function beginLogAfterSnapshot(directory: DataDirectory): void {
  const identity = orThrow(serverIdentity(directory, systemRandom));
  const [disk, nowMs] = [new RealDisk(directory.raft), systemClock.nowMs()];
  try {
    const { recovery } = orThrow(collectLog(disk, identity, 0));
    const writer = new LogWriter(disk, { identity, segmentBytes: SEGMENT_BYTES }, recovery, nowMs);
    const hardState = { term: POSITION.term, vote: undefined, mustReach: 0 };
    writer.write([{ epoch: 0, truncateAfter: undefined, reset: POSITION, hardState, runs: [] }], nowMs);
    writer.sync();
  } finally {
    disk.close();
  }
}
