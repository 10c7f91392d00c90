/** Writes the audit log of a server to rotated files. */
export { AuditLog, type AuditOptions } from "./audit-log.ts";
