/** Examines a snapshot file that an operator has saved. This needs no agent. */
export { type BackupReport, reportOnBackup } from "./report.ts";
