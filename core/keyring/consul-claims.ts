import { err, ok, type Result, shortId } from "#core/base";
import {
  consulClusterOf,
  consulServicesOf,
  isServiceName,
  type Node,
  type TaskGroup,
  type WorkloadIdentity,
} from "#core/model";
import type { Store } from "#core/store";
import { escaped, extraClaims, familyId, mayUseIdentity, type TokenDraft } from "./claims.ts";
import { mayRunTasks } from "./rotation.ts";

/** The lifetime of an identity whose block sets no `ttl`. Expiry is harmless, as a node uses it for only one login. */
const LOGIN_TTL_MS = 3_600_000;

/** The blocks `service_identity` and `task_identity` of a Consul cluster. */
export type ConsulIdentities = Readonly<Record<"service" | "task", WorkloadIdentity | undefined>>;

interface Request {
  readonly allocId: string;
  readonly task: string;
  readonly name: string;
}

/**
 * Returns the name of the Consul identity of a service, or of a task if `service` is empty. It cannot collide with the
 * name of an `identity` block, because those names cannot contain colons.
 */
export function consulIdentityName(cluster: string, service: string): string {
  return `consul:${cluster}:${service}`;
}

export function isConsulIdentity(name: string): boolean {
  return name.startsWith("consul:");
}

/** Drafts the identity for a login to Consul. Returns undefined if neither the job nor the server defines one. */
export function consulToken(
  store: Store,
  node: Node,
  { allocId, task, name }: Request,
  options: { readonly region: string; readonly consul?: ReadonlyMap<string, ConsulIdentities> },
): Result<TokenDraft | undefined> {
  const { allocations, nodes } = store;
  const slot = allocations.slotOf(allocId);
  if (slot === undefined || nodes.idAt(allocations.columns.node.get(slot)) !== node.id)
    return err("denied", `allocation ${shortId(allocId)} does not belong to this node`);
  if (!mayRunTasks(store, slot) && !mayUseIdentity(store, slot, task))
    return err("denied", `allocation ${shortId(allocId)} has ended`);
  const { job, group } = allocations.versionAt(slot);
  const [, cluster = "", ...rest] = name.split(":");
  const service = rest.join(":");
  if (service !== "" && !isServiceName(service))
    return err("denied", `${JSON.stringify(service)} is not a service name`);
  const own = service === "" ? taskIdentity(group, task, cluster) : serviceIdentity(group, task, cluster, service);
  if (own === undefined) return err("denied", `allocation ${shortId(allocId)} has no such task or service in Consul`);
  const identity = own ?? options.consul?.get(cluster)?.[service === "" ? "task" : "service"];
  if (!identity) return ok(undefined);
  const identityName = identity.name || (service === "" ? `consul_${cluster}` : `consul-service_${service}`);
  const ofTask = group.tasks?.find((each) => each.name === task)?.consul;
  const claims = {
    sub: [options.region, job.namespace, familyId(job), group.name, service || task, identityName]
      .map(escaped)
      .join(":"),
    aud: identity.audience ?? undefined,
    nomad_namespace: job.namespace,
    nomad_job_id: familyId(job),
    nomad_allocation_id: allocId,
    ...(service === "" ? { nomad_task: task } : { nomad_service: service }),
    consul_namespace: ofTask?.namespace || group.consul?.namespace || undefined,
    extra_claims: extraClaims(store, job, identity),
  };
  return ok({ claims, ttlMs: identity.ttlNs / 1e6 || LOGIN_TTL_MS });
}

/** Null means that the workload has no `identity` block, and undefined that the workload does not exist. */
type OwnIdentity = WorkloadIdentity | null | undefined;

function taskIdentity(group: TaskGroup, taskName: string, cluster: string): OwnIdentity {
  const task = group.tasks?.find(({ name }) => name === taskName);
  if (!task || consulClusterOf(group, task) !== cluster) return undefined;
  return task.identities?.find(({ name }) => name === `consul_${cluster}`) ?? null;
}

function serviceIdentity(group: TaskGroup, taskName: string, cluster: string, name: string): OwnIdentity {
  const services = consulServicesOf(group)
    .filter(({ service, task }) => (task?.name ?? "") === taskName && consulClusterOf(group, task, service) === cluster)
    .map(({ service }) => service);
  return (services.find((each) => each.name === name) ?? services.find((each) => mayBecome(each.name, name)))?.identity;
}

/**
 * Whether a name with `${…}` references could be interpolated to `name`. Only the node can interpolate, so this
 * compares the text before the first reference and after the last.
 */
function mayBecome(written: string, name: string): boolean {
  const first = written.indexOf("${");
  return (
    first >= 0 && name.startsWith(written.slice(0, first)) && name.endsWith(written.slice(written.lastIndexOf("}") + 1))
  );
}
