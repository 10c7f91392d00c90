/** Examines snapshot files, and writes and reads the encrypted backups of a region. This needs no agent. */
export {
  type Backup,
  checkBackupTarget,
  isBackup,
  readBackup,
  SMALL_FILE_BYTES_MAX,
  writeBackup,
} from "./backup-file.ts";
export { type BackupReport, reportOnBackup } from "./report.ts";
export { type BackupKeys, inspectArchive, ScratchFile } from "#server/backup";
