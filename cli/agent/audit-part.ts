import { join, resolve } from "node:path";
import { err, ok, type Result } from "#core/base";
import type { AgentSettings } from "#core/config";
import type { AuditLog, AuditOptions } from "#server/audit";
import type { DataDirectory } from "./data-directory.ts";
import type { Machine } from "./server-part.ts";

const ROTATE_BYTES = 64 * 1024 * 1024;
const ROTATE_MS = 24 * 60 * 60_000;
const KEPT_FILES = 30;

/** Opens the audit log. The result is undefined if it is not enabled. */
export async function openAudit(
  { audit }: AgentSettings,
  directory: DataDirectory,
  { clock, timers, logger }: Machine,
): Promise<Result<AuditLog | undefined>> {
  if (audit?.enabled !== true) return ok(undefined);
  const options = auditOptions(audit, directory);
  if (!options.ok) return options;
  const loaded = await import("#server/audit");
  return loaded.AuditLog.open(options.value, { clock, timers, logger: logger.child("audit") });
}

function auditOptions(audit: NonNullable<AgentSettings["audit"]>, { root }: DataDirectory): Result<AuditOptions> {
  const [sink = {}, another] = Object.values(audit.sink ?? {});
  if (another) return err("invalid", "the audit block may have only one sink", { field: "audit.sink" });
  const {
    mode = "0600",
    rotate_bytes: rotateBytes = ROTATE_BYTES,
    rotate_duration: rotateMs = ROTATE_MS,
    rotate_max_files: keptFiles = KEPT_FILES,
  } = sink;
  if (!/^0?[67][0-7]{2}$/.test(mode))
    return err(
      "invalid",
      'the mode of the audit log must be a string such as "0640" that lets the owner read and write',
      { field: "audit.sink.mode" },
    );
  if (Math.min(rotateBytes, rotateMs, keptFiles) < 0)
    return err("invalid", "the rotation limits of the audit log cannot be negative", {
      field: "audit.sink",
      hint: "0 turns a limit off",
    });
  return ok({
    path: resolve(sink.path || join(root, "audit", "audit.log")),
    mode: Number.parseInt(mode, 8),
    rotateBytes,
    rotateMs,
    keptFiles,
    isEnforced: sink.delivery_guarantee !== "best-effort",
    filters: Object.values(audit.filter ?? {}),
  });
}
