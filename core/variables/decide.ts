import { err, ok, type Result } from "#core/base";
import type { StoredLock, StoredVariable, VariableChange } from "#core/model";

export interface VariableDecision {
  /** `outdated` means that the check index does not match, and `locked` that the caller does not hold the lock. */
  readonly kind: "changed" | "outdated" | "locked";
  /** The variable as it is after the decision, if it exists. */
  readonly variable: StoredVariable | undefined;
}

interface Moment {
  readonly index: number;
  readonly timeMs: number;
}

export function decideChange(
  known: StoredVariable | undefined,
  change: VariableChange,
  moment: Moment,
): Result<VariableDecision> {
  const { operation, checkIndex } = change;
  if (endsLock(change) && !known) return err("not_found", "variable not found");
  if (endsLock(change) && !known?.lock) return err("invalid", "variable doesn't hold a lock");
  if (!isAllowedBy(known?.lock, change)) return ok({ kind: "locked", variable: known });
  if (checkIndex !== null && checkIndex !== (known?.modifyIndex ?? 0)) return ok({ kind: "outdated", variable: known });
  return ok({ kind: "changed", variable: operation === "delete" ? undefined : changed(known, change, moment) });
}

function endsLock({ operation }: VariableChange): boolean {
  return operation === "release" || operation === "expire";
}

function isAllowedBy(held: StoredLock | null | undefined, change: VariableChange): boolean {
  // If the variable is not locked but the write names a lock, the writer has lost that lock. Refuse the write, because
  // it could overwrite the work of a later holder.
  if (!held) return change.operation === "acquire" || change.lock === null;
  return held.id === change.lock?.id && (!held.isExpired || endsLock(change));
}

function changed(known: StoredVariable | undefined, change: VariableChange, { index, timeMs }: Moment): StoredVariable {
  return {
    namespace: change.namespace,
    path: change.path,
    createIndex: known?.createIndex ?? index,
    modifyIndex: index,
    createTimeMs: known?.createTimeMs ?? timeMs,
    modifyTimeMs: timeMs,
    encrypted: change.encrypted ?? known?.encrypted ?? null,
    lock: nextLock(known?.lock, change),
  };
}

function nextLock(held: StoredLock | null | undefined, { operation, lock }: VariableChange): StoredLock | null {
  if (operation === "release") return null;
  if (!held || !lock) return lock;
  if (operation === "expire") return { ...held, isExpired: true };
  // Keep the longer durations. A write that names only the lock's id carries the default durations, which must not
  // shorten those that the holder chose.
  return { ...held, ttlNs: Math.max(held.ttlNs, lock.ttlNs), delayNs: Math.max(held.delayNs, lock.delayNs) };
}
