import { ExactNumber, ok, type Result } from "#core/base";
import type { StoredLock, StoredVariable, Variable, VariableLock } from "#core/model";
import { formatDuration, parseDuration } from "#core/values";
import { refused } from "./check.ts";

const DEFAULT_NS = 15e9;
const LOCK_TTL_NS_MIN = 10e9;
const LOCK_DURATION_NS_MAX = 24 * 3600e9;

/** Checks the lock of a request, and fills in the defaults. */
export function readLock(sent: VariableLock | null): Result<StoredLock> {
  const ttlNs = durationOf(sent?.ttl, LOCK_TTL_NS_MIN);
  if (ttlNs === undefined) return wrongDuration("TTL must be between 10 seconds and 24 hours");
  const delayNs = durationOf(sent?.lockDelay, 0);
  if (delayNs === undefined) return wrongDuration("LockDelay must be positive and at most 24 hours");
  return ok({ id: sent?.id ?? "", ttlNs, delayNs, isExpired: false });
}

function durationOf(sent: unknown, minNs: number): number | undefined {
  const plain = sent instanceof ExactNumber ? Number(sent.literal) : (sent ?? 0);
  const valueNs = typeof plain === "string" ? parseDuration(plain || "0") : plain;
  if (valueNs === 0) return DEFAULT_NS;
  return typeof valueNs === "number" && valueNs >= minNs && valueNs <= LOCK_DURATION_NS_MAX
    ? Math.ceil(valueNs)
    : undefined;
}

function wrongDuration(reason: string): Result<never> {
  return refused(`1 error occurred:\n\t* ${reason}\n\n`, "write a duration such as 30s or 5m");
}

/** Returns a variable in the form of the API, without its items. */
export function shownVariable(stored: StoredVariable): Variable {
  const { namespace, path, createIndex, modifyIndex, createTimeMs, modifyTimeMs, lock } = stored;
  return {
    namespace,
    path,
    createIndex,
    modifyIndex,
    createTimeMs,
    modifyTimeMs,
    items: null,
    lock: lock && { id: lock.id, ttl: formatDuration(lock.ttlNs), lockDelay: formatDuration(lock.delayNs) },
  };
}
