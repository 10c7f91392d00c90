import { ownMember } from "#core/base";
import { type Job, type Node, type Task, WorkloadIdentity } from "#core/model";
import { empty } from "#core/schema";

const USUAL_AUDIENCE = ["vault.io"];
/** The default lifetime. A node requests a new identity for each login, so this only has to cover clock skew. */
const USUAL_TTL_MS = 600_000;

interface DefaultIdentity {
  readonly audience: readonly string[] | undefined;
  readonly ttlMs: number | undefined;
  readonly extraClaims: Readonly<Record<string, string>> | undefined;
}

/** The `default_identity` blocks of the servers, by the names of their Vault clusters. */
export type VaultIdentities = ReadonlyMap<string, DefaultIdentity>;

interface Workload {
  readonly region: string;
  readonly job: Job;
  readonly jobId: string;
  readonly group: string;
  readonly task: Task;
  readonly allocId: string;
  readonly node: Node;
}

interface VaultIdentity {
  readonly identity: WorkloadIdentity;
  readonly claims: Readonly<Record<string, string | undefined>>;
  readonly extraClaims: readonly (readonly [string, string])[];
}

/** Returns the identity with which a task logs in to Vault, or undefined if `name` means another identity. */
export function vaultIdentity(workload: Workload, name: string, defaults?: VaultIdentities): VaultIdentity | undefined {
  const { vault, identities } = workload.task;
  if (!vault || name !== `vault_${vault.cluster}`) return undefined;
  const { audience = USUAL_AUDIENCE, ttlMs = USUAL_TTL_MS, extraClaims = {} } = defaults?.get(vault.cluster) ?? {};
  const namespace = vault.namespace || workload.job.vaultNamespace;
  const values = {
    ...valuesOf(workload),
    "vault.cluster": vault.cluster,
    "vault.namespace": namespace,
    "vault.role": vault.role,
  };
  const filled = (text: string): string =>
    text.replace(/\$\{([\w.]+)\}/g, (whole, key: string) => ownMember(values, key) ?? whole);
  const own = identities?.findLast((each) => each.name === name);
  return {
    identity: own ?? empty(WorkloadIdentity, { name, audience, ttlNs: ttlMs * 1e6 }),
    claims: { vault_role: vault.role || undefined, vault_namespace: namespace || undefined },
    extraClaims: Object.entries(extraClaims).map(([claim, text]) => [claim, filled(text)]),
  };
}

function valuesOf({ region, job, jobId, group, task, allocId, node }: Workload): Record<string, string> {
  return {
    "job.region": region,
    "job.namespace": job.namespace,
    "job.id": jobId,
    "job.node_pool": job.nodePool,
    "group.name": group,
    "task.name": task.name,
    "alloc.id": allocId,
    "node.id": node.id,
    "node.datacenter": node.datacenter,
    "node.pool": node.nodePool,
    "node.class": node.nodeClass,
  };
}
