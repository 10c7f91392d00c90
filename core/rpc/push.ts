import { err, ok, type Result } from "#core/base";
import { type Allocation, assembleAllocation, Job } from "#core/model";
import { encodeBinary } from "#core/wire";
import { PART_BYTES } from "./methods.ts";
import type { AllocationPush, PushedAllocation } from "./node-stream.ts";
import { SharedJobs } from "./shared-jobs.ts";

/** The changes to a node's allocations as the client receives them, each allocation with its job. */
export interface AllocationChanges {
  readonly index: number;
  readonly isFull: boolean;
  readonly regionId: string;
  readonly restoreIndex?: number | undefined;
  readonly nodeRemovalIndex?: number | undefined;
  readonly traceParents?: Readonly<Record<string, string>> | undefined;
  readonly reportChecksums?: ReadonlyMap<string, number> | undefined;
  readonly changed: readonly Allocation[];
  readonly removed: readonly string[];
}

/** The changes to a node's allocations as the server sends them. */
export interface PushedChanges {
  readonly index: number;
  readonly isFull: boolean;
  readonly regionId: string;
  readonly restoreIndex?: number | undefined;
  readonly nodeRemovalIndex?: number | undefined;
  readonly traceParents?: Readonly<Record<string, string>> | undefined;
  readonly changed: readonly { readonly job: Job; readonly allocation: Omit<PushedAllocation, "job"> }[];
  readonly removed: readonly string[];
}

/** Caches the binary form of jobs, which are immutable and are sent many times. */
const encodedJobs = new WeakMap<Job, Uint8Array>();

export function encodedJob(job: Job): Uint8Array {
  const known = encodedJobs.get(job);
  if (known) return known;
  const bytes = encodeBinary(Job, job);
  encodedJobs.set(job, bytes);
  return bytes;
}

/** An estimate of the size of an allocation in a message, apart from its job. */
const ALLOCATION_BYTES = 256;

/** Collects the allocations of one message, together with their jobs. */
class Part {
  readonly jobs: Uint8Array[] = [];
  readonly changed: PushedAllocation[] = [];
  /** Most messages have only one job, so a job is compared with the latest one before it is looked up in `#places`. */
  #latest: Job | undefined = undefined;
  #places: Map<Job, number> | undefined = undefined;
  #jobBytes = 0;

  /**
   * Whether an allocation of this job must go into the next message. A job alone may exceed the target size of a
   * message. Its allocations are still sent together, because the job would otherwise be sent again with each of them.
   */
  isFullFor(job: Job, partBytes: number): boolean {
    const bytes = this.changed.length * ALLOCATION_BYTES;
    return bytes >= partBytes || (job !== this.#latest && bytes + this.#jobBytes >= partBytes);
  }

  add(job: Job, allocation: Omit<PushedAllocation, "job">): void {
    // The fields are listed one by one, because V8 does that several times faster than `{ job, ...allocation }`.
    this.changed.push({
      job: this.#placeOf(job),
      id: allocation.id,
      group: allocation.group,
      nameIndex: allocation.nameIndex,
      placement: allocation.placement,
      control: allocation.control,
      desiredStatus: allocation.desiredStatus,
      clientStatus: allocation.clientStatus,
      evalId: allocation.evalId,
      deploymentId: allocation.deploymentId,
      createIndex: allocation.createIndex,
      allocModifyIndex: allocation.allocModifyIndex,
      createTimeMs: allocation.createTimeMs,
      modifyTimeMs: allocation.modifyTimeMs,
      reportChecksum: allocation.reportChecksum,
    });
  }

  #placeOf(job: Job): number {
    if (job === this.#latest) return this.jobs.length - 1;
    const known = this.#places?.get(job);
    if (known !== undefined) return known;
    if (this.#latest) (this.#places ??= new Map()).set(this.#latest, this.jobs.length - 1);
    this.#latest = job;
    const bytes = encodedJob(job);
    this.#jobBytes += bytes.length;
    return this.jobs.push(bytes) - 1;
  }
}

/**
 * Splits a batch into messages of about `partBytes`. Each message contains a job once, even if several of its
 * allocations need it. There is always at least one message, and `goesOn` is true in all but the last.
 */
export function splitPush(batch: PushedChanges, partBytes = PART_BYTES): AllocationPush[] {
  const parts = [new Part()];
  for (const { job, allocation } of byJob(batch.changed)) {
    if (parts.at(-1)?.isFullFor(job, partBytes)) parts.push(new Part());
    parts.at(-1)?.add(job, allocation);
  }
  return parts.map(({ jobs, changed }, at) => ({
    index: batch.index,
    isFull: batch.isFull,
    regionId: batch.regionId,
    restoreIndex: batch.restoreIndex ?? null,
    nodeRemovalIndex: batch.nodeRemovalIndex ?? null,
    traceParents: (at === parts.length - 1 && batch.traceParents) || null,
    goesOn: at < parts.length - 1,
    jobs,
    changed,
    removed: at === 0 ? batch.removed : [],
  }));
}

/** Puts the allocations of each job together, in the order in which the jobs first appear. */
function byJob(changed: PushedChanges["changed"]): PushedChanges["changed"] {
  if (changed.length < 3) return changed;
  const places = new Map<Job, number>();
  for (const { job } of changed) if (!places.has(job)) places.set(job, places.size);
  if (places.size < 2) return changed;
  return changed.toSorted((left, right) => (places.get(left.job) as number) - (places.get(right.job) as number));
}

/** Joins the messages of a batch, and completes the allocations with their jobs. */
export class PushReader {
  readonly #jobs = new SharedJobs();
  #changed: Allocation[] = [];
  #removed: string[] = [];
  #reportChecksums: Map<string, number> | undefined;

  /**
   * Returns the batch if this was its last part, and undefined otherwise. The failure is `corrupt` if an allocation
   * refers to a job that the part does not contain.
   */
  read({
    index,
    isFull,
    regionId,
    restoreIndex,
    nodeRemovalIndex,
    traceParents,
    goesOn,
    jobs,
    changed,
    removed,
  }: AllocationPush): Result<AllocationChanges | undefined> {
    const decoded = (jobs ?? []).map((bytes) => this.#jobs.decode(bytes));
    for (const pushed of changed ?? []) {
      const job = decoded[pushed.job];
      if (!job?.ok)
        return err(
          "corrupt",
          `allocation ${pushed.id} refers to job ${pushed.job} of its message, which has no such job`,
        );
      const allocation = allocationOf(pushed, job.value);
      if (!allocation.ok) return allocation;
      this.#changed.push(allocation.value);
      if (pushed.reportChecksum !== null) (this.#reportChecksums ??= new Map()).set(pushed.id, pushed.reportChecksum);
    }
    for (const id of removed ?? []) this.#removed.push(id);
    if (goesOn) return ok(undefined);
    const batch = {
      index,
      isFull,
      regionId,
      changed: this.#changed,
      removed: this.#removed,
      reportChecksums: this.#reportChecksums,
      ...(traceParents && { traceParents }),
    };
    this.#changed = [];
    this.#removed = [];
    this.#reportChecksums = undefined;
    return ok({ ...batch, restoreIndex: restoreIndex ?? undefined, nodeRemovalIndex: nodeRemovalIndex ?? undefined });
  }
}

function allocationOf(pushed: PushedAllocation, job: Job): Result<Allocation> {
  const { group: name, nameIndex, placement, control, reportChecksum: _, ...known } = pushed;
  const group = job.taskGroups?.find((each) => each.name === name);
  if (!group) return err("corrupt", `allocation ${pushed.id} names group ${JSON.stringify(name)}, which its job lacks`);
  const parts = { job, group, nameIndex, placement: placement ?? undefined, control: control ?? undefined };
  return ok(assembleAllocation({ ...parts, known: { ...known, job, modifyIndex: known.allocModifyIndex } }));
}
