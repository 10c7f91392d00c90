import { err, type Result } from "#core/base";
import type { Job, JobSubmission, TaskGroup } from "#core/model";

/** The memory of a job apart from its specification: its summary, an evaluation and its places in the indexes. */
const JOB_BYTES = 3000;
/** The memory of a group's counts in the summary and in evaluations. */
const GROUP_BYTES = 200;
const OBJECT_BYTES = 32;
const STRING_BYTES = 16;
const FIELD_BYTES = 8;
/** The memory of an entry in a map such as `env`. More or longer names than any type has show that an object is a map. */
const ENTRY_BYTES = 64;
const FIELDS_MAX = 64;
const FIELD_NAME_LENGTH_MAX = 32;
/** A namespace may change its jobs until it uses this many times the room that is left. */
const CHANGE_FACTOR = 3;
/** The share that a namespace gets even if others have used up everything, as they can by stopping their jobs. */
const SHARE_MIN = 0.02;

/** The jobs that a job launches share its groups, so each list of groups is measured only once. */
const measured = new WeakMap<readonly TaskGroup[], number>();

/**
 * Estimates the memory that the stored versions of jobs need, by namespace. Versions and launches share most of their
 * objects at first, but count in full, because each has its own copy after a server has loaded a snapshot.
 */
export class JobSizes {
  readonly #namespaces = new Map<string, number>();
  #totalBytes = 0;

  replaceVersion(old: Job | undefined, next: Job | undefined): void {
    if (old) this.#add(old.namespace, -jobBytes(old));
    if (next) this.#add(next.namespace, jobBytes(next));
  }

  replaceSubmission(old: JobSubmission | undefined, next: JobSubmission | undefined): void {
    if (old) this.#add(old.namespace, -valueBytes(old));
    if (next) this.#add(next.namespace, valueBytes(next));
  }

  /**
   * Whether a namespace has room for a new job or a new version. It may use as much as it leaves to the others, so no
   * namespace can take all of `bytesMax`. Versions get more, so that a full namespace can still update its services.
   */
  hasRoom(namespace: string, kind: "job" | "version", bytesMax = Infinity): boolean {
    const shareBytes = Math.max(bytesMax - this.#totalBytes, bytesMax * SHARE_MIN);
    return (this.#namespaces.get(namespace) ?? 0) < (kind === "job" ? 1 : CHANGE_FACTOR) * shareBytes;
  }

  refusal(namespace: string, kind: "job" | "version", bytesMax = Infinity): Result<never> | undefined {
    if (this.hasRoom(namespace, kind, bytesMax)) return undefined;
    const usedMib = Math.round((this.#namespaces.get(namespace) ?? 0) / 2 ** 20);
    const subject = `the jobs of namespace ${JSON.stringify(namespace)}`;
    return err("too_many", `${subject} have used up their share of the servers' memory (${usedMib} MiB)`, {
      hint: "purge jobs or remove tags of versions; an operator can run `drover system gc`, or raise --max-old-space-size in NODE_OPTIONS on all servers",
    });
  }

  #add(namespace: string, bytes: number): void {
    const sum = (this.#namespaces.get(namespace) ?? 0) + bytes;
    if (sum === 0) this.#namespaces.delete(namespace);
    else this.#namespaces.set(namespace, sum);
    this.#totalBytes += bytes;
  }
}

export function jobBytes(job: Job): number {
  const { taskGroups: groups } = job;
  if (!groups) return JOB_BYTES + valueBytes(job);
  const groupBytes = measured.get(groups) ?? valueBytes(groups) + groups.length * GROUP_BYTES;
  measured.set(groups, groupBytes);
  return JOB_BYTES + groupBytes + valueBytes(job, groups);
}

function valueBytes(value: unknown, skipped?: object): number {
  if (typeof value === "string") return value === "" ? 0 : STRING_BYTES + value.length;
  if (typeof value !== "object" || value === null || value === skipped) return 0;
  if (value instanceof Uint8Array) return value.length;
  let bytes = OBJECT_BYTES;
  if (Array.isArray(value)) for (const item of value) bytes += FIELD_BYTES + valueBytes(item);
  else {
    const names = Object.keys(value);
    for (const name of names) {
      const isEntry = names.length > FIELDS_MAX || name.length > FIELD_NAME_LENGTH_MAX;
      bytes += (isEntry ? ENTRY_BYTES + name.length : FIELD_BYTES) + valueBytes(Reflect.get(value, name), skipped);
    }
  }
  return bytes;
}
