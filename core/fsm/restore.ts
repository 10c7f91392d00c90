import { err, FailureError, ok, type Result } from "#core/base";
import type { SharingState } from "#core/model";
import { noRestoration, type Restoration, RowTable, Store } from "#core/store";
import { carryOver } from "./carry-over.ts";
import type { Applying, Outcome } from "./outcome.ts";
import type { Part, Upload } from "./restore-commands.ts";
import { SnapshotReader } from "./snapshot.ts";

export const restoreRules = {
  restorePart: addPart,
  restoreFinish: finish,
  restoreFinishCarryingOver: finishCarryingOver,
  restoreCancel: cancel,
};

const interrupted = err("conflict", "a change of leader has interrupted the restore, and the state is unchanged", {
  hint: "restore the snapshot again",
});

/**
 * The reader of each restore in progress. It decodes the parts as they arrive, because decoding a large state at once
 * would block all servers for seconds.
 */
const readers = new WeakMap<Restoration, SnapshotReader>();

function addPart({ store }: Applying, { uploadId, position, data }: Part): Result<Outcome> {
  const before = position === 0 ? { ...store.restoration, uploadId, parts: [] } : store.restoration;
  if (before.uploadId !== uploadId || before.parts.length !== position) return interrupted;
  const [reader, part] = [readerOf(before), new Uint8Array(data)];
  reader.push(part);
  store.restoration = { ...before, parts: [...before.parts, part] };
  readers.set(store.restoration, reader);
  return ok({});
}

/**
 * Returns the reader that has decoded the parts so far. It is rebuilt if this server has loaded a snapshot of its own
 * in the middle of a restore.
 */
function readerOf(restoration: Restoration): SnapshotReader {
  const known = readers.get(restoration);
  if (known) return known;
  const reader = new SnapshotReader();
  for (const part of restoration.parts) reader.push(part);
  return reader;
}

function finish(applying: Applying, upload: Upload): Result<Outcome> {
  const { restoration } = applying.store;
  if (restoration.uploadId !== upload.uploadId) return interrupted;
  const read = readerOf(restoration).finish();
  cancel(applying, upload);
  // The snapshot is too new for this server, so stop the server. Newer servers accept the snapshot, so merely refusing
  // it would make the states diverge.
  if (!read.ok && read.failure.code === "not_built")
    throw new FailureError({ ...read.failure, hint: "start a newer version of Drover" });
  return read.ok ? ok({ restored: continuing(read.value, applying) }) : read;
}

function finishCarryingOver(applying: Applying, upload: Upload): Result<Outcome> {
  const finished = finish(applying, upload);
  if (finished.ok && finished.value.restored) carryOver(applying.store, finished.value.restored, applying.timeMs);
  return finished;
}

/** Prepares a restored state for a new cluster, in whose log it takes the place of the entry at `index`. */
export function restoredAt(restored: Store, index: number): Store {
  const store = new Store();
  // New servers know nothing of the world outside, so this only gives up the deletions that the backup contains.
  carryOver(store, continuing(restored, { store, index }), 0);
  return restored;
}

/**
 * Gives the restored state an index above both its own and that of the replaced state, so that caches and blocking
 * queries see a change.
 */
function continuing(restored: Store, replaced: Pick<Applying, "store" | "index">): Store {
  const index = Math.max(replaced.index, restored.lastIndex + 1);
  const indexOffset = replaced.store.restoration.indexOffset + index - replaced.index;
  restored.restoration = { ...noRestoration, index, indexOffset };
  restored.begin(index);
  // The log still contains the entries from before the restore.
  restored.newestEntryType = Math.max(restored.newestEntryType, replaced.store.newestEntryType);
  continueSharing(restored, replaced.store.sharing.row);
  // Raise the index of every table except `acl_token_bootstrap`, whose value says whether ACLs have been bootstrapped.
  for (const [table] of restored.tableIndexes())
    if (table !== "acl_token_bootstrap") restored.restoreTableIndex(table, index);
  return restored;
}

/**
 * Carries the region's role in the federation over into a restored state, because a snapshot must not bring back an
 * authority that has ended. The cursor and the histories do not describe the restored rules, so they are cleared, and
 * replication then compares all rules.
 */
function continueSharing({ sharing }: Store, replaced: SharingState | undefined): void {
  sharing.staged = new RowTable();
  sharing.put(replaced && { ...replaced, cursor: null, histories: null, leftovers: null });
}

function cancel({ store }: Applying, { uploadId }: Upload): Result<Outcome> {
  if (store.restoration.uploadId === uploadId) store.restoration = { ...store.restoration, uploadId: "", parts: [] };
  return ok({});
}
