/** Saves the state of a region as an archive, and restores such an archive on all servers through the log. */
export { ARCHIVE_VERSION, type ArchiveContent, inspectArchive, writeArchive } from "./archive.ts";
export { type BackupKeys, Backups } from "./backups.ts";
export { BucketDestination } from "./bucket-destination.ts";
export { FolderDestination } from "./folder-destination.ts";
export { BackupSchedule, type ScheduleOptions } from "./schedule.ts";
export { ScratchFile } from "./scratch-file.ts";
