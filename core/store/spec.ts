import { Job } from "#core/model";
import { encodeBinary } from "#core/wire";

const bookkeeping = {
  status: "",
  statusDescription: "",
  stable: false,
  version: 0,
  submitTimeMs: 0,
  createIndex: 0,
  modifyIndex: 0,
  jobModifyIndex: 0,
  nomadTokenId: "",
  versionTag: null,
} satisfies Partial<Job>;

/** Whether two jobs ask for the same thing. Fields that the servers maintain themselves are ignored. */
export function hasSameSpec(left: Job, right: Job): boolean {
  return bytesEqual(specOf(left), specOf(right));
}

function specOf(job: Job): Uint8Array {
  const taskGroups = job.taskGroups?.map((group) =>
    group.scaling ? { ...group, scaling: { ...group.scaling, id: "" } } : group,
  );
  return encodeBinary(Job, { ...job, ...bookkeeping, taskGroups: taskGroups ?? null });
}

function bytesEqual(left: Uint8Array, right: Uint8Array): boolean {
  return left.length === right.length && left.every((byte, index) => byte === right[index]);
}
