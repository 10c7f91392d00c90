import { err, failureOf, orThrow, pick } from "#core/base";
import {
  AclPolicy,
  AclRole,
  CSIVolumes,
  HostVolumeRequest,
  Job,
  JobRegisterRequest,
  JobRegisterResponse,
  type JobSubmission,
  JobValidateResponse,
  Namespace,
  NodePool,
  Variable,
} from "#core/model";
import { type Inventory, type ItemKind, itemKey, type ItemValues, type MoveStep } from "#core/moving";
import { empty } from "#core/schema";
import { encodeJson } from "#core/wire";
import type { Remote } from "./remote.ts";

type PlainKind = Exclude<ItemKind, "job">;
type Writer<K extends PlainKind> = (
  target: Remote,
  value: ItemValues[K],
  existing: ItemValues[K] | undefined,
) => Promise<unknown>;

const writers: { readonly [K in PlainKind]: Writer<K> } = {
  pool: (target, pool) => target.write("pools.put", { body: encodeJson(NodePool, pool) }),
  namespace: (target, namespace) => target.write("namespace.create", { body: encodeJson(Namespace, namespace) }),
  policy: (target, policy) =>
    target.write("acl.policy.put", { params: { name: policy.name }, body: encodeJson(AclPolicy, policy) }),
  role(target, role, existing) {
    const id = existing?.id ?? "";
    const body = encodeJson(AclRole, empty(AclRole, { ...pick(role, "name", "description", "policies"), id }));
    return target.write(existing ? "acl.role.update" : "acl.role.create", { params: { id }, body });
  },
  variable: (target, variable, existing) => writeVariable(target, variable, existing?.modifyIndex ?? 0),
  "host-volume": (target, volume) =>
    target.write("volume.register", {
      query: { namespace: volume.namespace },
      body: encodeJson(HostVolumeRequest, { volume, policyOverride: false }),
    }),
  "csi-volume": (target, volume) =>
    target.write("csi.register", {
      params: { id: volume.id },
      query: { namespace: volume.namespace },
      body: encodeJson(CSIVolumes, { volumes: [volume], warnings: "" }),
    }),
};

export function writeItem<K extends PlainKind>(target: Remote, { item, existing }: MoveStep<K>): Promise<unknown> {
  return writers[item.kind](target, item.value, existing);
}

export async function writeVariable(
  target: Remote,
  { namespace, path, items }: Pick<Variable, "namespace" | "path" | "items">,
  cas?: number,
): Promise<void> {
  const body = encodeJson(Variable, empty(Variable, { namespace, path, items }));
  const answer = await target.api.call("variable.put", { params: { path }, query: { namespace, cas }, body });
  // The answer to a conflict contains the items of the target's variable, which must not be printed.
  const isConflict = !answer.ok && answer.failure.message.startsWith("Unexpected response code: 409");
  orThrow(isConflict ? err("conflict", "it has changed in the target since the plan was made") : answer);
}

export interface Registration {
  readonly job: Job;
  readonly submission: JobSubmission | null;
  readonly jobModifyIndex: number;
}

/** Registers a job, unless the target's job no longer has `jobModifyIndex`. Returns its new index. */
export async function registerJob(target: Remote, request: Registration): Promise<number> {
  const body = encodeJson(JobRegisterRequest, empty(JobRegisterRequest, { ...request, enforceIndex: true }));
  const answer = await target.write("jobs.register", { query: { namespace: request.job.namespace }, body });
  return orThrow(target.api.objectOf(answer, JobRegisterResponse)).jobModifyIndex;
}

/** Returns the reason for which the target would refuse a job, or an empty string. */
export async function refusalOf(target: Remote, { keys }: Inventory, job: Job): Promise<string> {
  // A namespace or pool that the plan has yet to create would be reported as the job's only problem.
  const namespace = keys.has(itemKey("namespace", job.namespace)) ? job.namespace : "default";
  const nodePool = keys.has(itemKey("pool", job.nodePool)) ? job.nodePool : "";
  const body = `{"Job":${encodeJson(Job, { ...job, namespace, nodePool })}}`;
  try {
    const verdict = await target.read("job.validate", JobValidateResponse, { query: { namespace }, body });
    return verdict?.validationErrors?.join("; ") ?? verdict?.error ?? "";
  } catch (error) {
    const { code, message } = failureOf(error);
    if (code === "unavailable") throw error;
    return message;
  }
}
