import { createHash } from "node:crypto";

/**
 * Returns the id of a run. It contains a hash of the task's name, because that name may be long and may contain
 * characters that are not allowed in an id.
 */
export function runIdOf(allocId: string, task: string, run: number): string {
  return `${runPrefixOf(allocId, task)}${run}`;
}

export function runPrefixOf(allocId: string, task: string): string {
  return `${allocId}-${createHash("sha256").update(task).digest("hex").slice(0, 8)}-`;
}
