import { NAME_REFERENCE } from "#core/jobspec";

/** Checking takes about 5 ms for every 10,000 characters. */
const LARGE_LENGTH = 50_000;
/** The maximum size that a job and its error messages may reach if the job is checked in the server's own process. */
const GROWN_LENGTH_MAX = 4_000_000;
const NAMES_IN_BASE = 3;

/**
 * Whether a job must be checked in a separate process. A short job can be costly too: each item of a list can inherit or
 * quote any text of the job, and each reference such as `${JOB}` in that text can be replaced by a long name.
 */
export function isCostlyToCheck(sent: unknown, bodyLength: number): boolean {
  if (bodyLength >= LARGE_LENGTH) return true;
  let [items, references, nameLength] = [1, 0, 0];
  const values = [sent];
  for (const value of values) {
    if (typeof value === "string") references += value.match(NAME_REFERENCE)?.length ?? 0;
    if (Array.isArray(value)) items += value.length;
    if (typeof value !== "object" || value === null) continue;
    for (const [key, member] of Object.entries(value)) {
      values.push(member);
      if (typeof member === "string" && /^(id|name)$/i.test(key)) nameLength = Math.max(nameLength, member.length);
    }
  }
  return (bodyLength + references * NAMES_IN_BASE * nameLength) * items > GROWN_LENGTH_MAX;
}
