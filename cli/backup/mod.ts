/** Examines the snapshots of operators without an agent. */
export { type BackupReport, reportOnBackup } from "./report.ts";
