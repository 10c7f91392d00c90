/**
 * Stores snapshots of the state on disk. A snapshot is written piece by piece to a temporary file, which is then synced
 * and renamed. It is also read piece by piece, and verified. The newest two are kept.
 */
export { type SnapshotContent, type SnapshotFile, SnapshotFolder, type SnapshotName } from "./folder.ts";
