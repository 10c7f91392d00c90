import { err, ok, ownMember, type Result, shortId } from "#core/base";
import { type Job, type Node, shownIdentities, type Task, type WorkloadIdentity } from "#core/model";
import { detailsOf, type Store } from "#core/store";
import { mayRunTasks, nodeIdentityTtlMs } from "./rotation.ts";
import { type VaultIdentities, vaultIdentity } from "./vault-claims.ts";

/** The audience of tokens that are meant for the servers themselves. */
const OWN_AUDIENCE = "nomadproject.io";

export type Claims = Readonly<Record<string, unknown>>;

/** A token before its timestamps and its signature are added. */
export interface TokenDraft {
  readonly claims: Claims;
  /** The lifetime of the token. 0 means that it never expires. */
  readonly ttlMs: number;
}

interface IdentityName {
  readonly allocId: string;
  readonly task: string;
  readonly name: string;
}

/** Drafts the token for an identity of a task. The claims come from the store, so a node cannot choose them. */
export function workloadToken(
  store: Store,
  node: Node,
  { allocId, task: taskName, name }: IdentityName,
  region: string,
  vaultDefaults?: VaultIdentities,
): Result<TokenDraft & { readonly createIndex: number }> {
  const { allocations, nodes } = store;
  const slot = allocations.slotOf(allocId);
  if (slot === undefined || nodes.idAt(allocations.columns.node.get(slot)) !== node.id)
    return err("denied", `allocation ${shortId(allocId)} does not belong to this node`);
  const { job, group } = allocations.versionAt(slot);
  const task = group.tasks?.find((each) => each.name === taskName);
  const jobId = familyId(job);
  const vault =
    task && vaultIdentity({ region, job, jobId, group: group.name, task, allocId, node }, name, vaultDefaults);
  const identity = task && (vault?.identity ?? shownIdentities(task).find((each) => each.name === name));
  if (!identity) return err("denied", `allocation ${shortId(allocId)} has no such identity with env or file`);
  if (!mayUseIdentity(store, slot, taskName)) return err("denied", `allocation ${shortId(allocId)} has ended`);
  const claims = {
    sub: [region, job.namespace, jobId, group.name, task.name, name].map(escaped).join(":"),
    aud: identity.audience?.length === 1 ? identity.audience[0] : (identity.audience ?? undefined),
    nomad_namespace: job.namespace,
    nomad_job_id: jobId,
    nomad_allocation_id: allocId,
    nomad_task: task.name,
    ...vault?.claims,
    extra_claims: extraClaims(store, job, identity, vault?.extraClaims),
  };
  return ok({ claims, ttlMs: identity.ttlNs / 1e6, createIndex: allocations.columns.createIndex.get(slot) });
}

/** Whether a task's identity is still valid. Whatever its token says, it ends with the allocation or its cleanup. */
export function mayUseIdentity(store: Store, slot: number, taskName: string): boolean {
  const task = store.allocations.versionAt(slot).group.tasks?.find(({ name }) => name === taskName);
  return task !== undefined && (mayRunTasks(store, slot) || isCleaningUp(store, slot, task));
}

/** Whether the node may still read on behalf of any task of an allocation. */
export function mayUseAnyIdentity(store: Store, slot: number): boolean {
  const { tasks } = store.allocations.versionAt(slot).group;
  return mayRunTasks(store, slot) || (tasks ?? []).some((task) => isCleaningUp(store, slot, task));
}

/**
 * Whether this is a poststop task that has yet to finish. Its allocation may already count as failed. If its node was
 * down, it may also count as lost or complete.
 */
function isCleaningUp(store: Store, slot: number, task: Task): boolean {
  if (task.lifecycle?.hook !== "poststop") return false;
  const { allocations } = store;
  const details = detailsOf(
    allocations.bytes.get(allocations.columns.details.get(slot)),
    allocations.versionAt(slot).group,
  );
  const state = ownMember(details?.taskStates ?? {}, task.name)?.state;
  return state === undefined ? allocations.clientAt(slot) === "failed" : state !== "dead";
}

/**
 * Returns the job id that identities use. Periodic launches and dispatched jobs use the id of their parent, because
 * their own ids are not known in advance.
 */
export function familyId({ id, parentId }: Job): string {
  return parentId !== "" && id.startsWith(`${parentId}/`) ? parentId : id;
}

/**
 * Escapes the colons in one part of a `sub` claim. Otherwise, the job `web:api` would match a verifier's rule that is
 * meant for the job `web`.
 */
export function escaped(part: string): string {
  return part.replace(/[%:]/g, encodeURIComponent);
}

/**
 * Returns the extra claims of an identity. The namespace and the servers' configuration define their values; a job can
 * only choose among the optional ones.
 */
export function extraClaims(
  { namespaces }: Store,
  job: Job,
  identity: WorkloadIdentity,
  configured: readonly (readonly [string, string])[] = [],
): Claims | undefined {
  const namespace = namespaces.get(job.namespace);
  const chosen = new Set(identity.extraClaims);
  const optional = Object.entries(namespace?.optionalExtraClaims ?? {}).filter(([name]) => chosen.has(name));
  const all = [...optional, ...Object.entries(namespace?.requiredExtraClaims ?? {}), ...configured];
  return all.length === 0 ? undefined : Object.fromEntries(all);
}

export function nodeToken(store: Store, node: Node, region: string): TokenDraft {
  const claims = {
    sub: ["node", region, node.nodePool, node.id, "default"].map(escaped).join(":"),
    aud: OWN_AUDIENCE,
    nomad_node_id: node.id,
    nomad_node_pool: node.nodePool,
    nomad_node_class: node.nodeClass,
    nomad_node_datacenter: node.datacenter,
  };
  return { claims, ttlMs: nodeIdentityTtlMs(store, node) };
}

/** Returns the claims of a node introduction token. If `name` is empty, a node with any name may use the token. */
export function introductionClaims(region: string, pool: string, name: string): Claims {
  return {
    sub: ["node-introduction", region, pool, name, "default"].map(escaped).join(":"),
    aud: OWN_AUDIENCE,
    nomad_node_pool: pool,
    nomad_node_name: name,
  };
}

/** Says why the claims of a correctly signed token do not introduce this node. Returns undefined if they do. */
export function introductionFault(claims: Claims, node: Node, region: string, nowMs: number): string | undefined {
  const { sub, exp, nomad_node_pool: pool, nomad_node_name: name } = claims;
  if (typeof pool !== "string" || typeof name !== "string" || sub !== introductionClaims(region, pool, name)["sub"])
    return "its token is not an introduction token of this region";
  if (typeof exp !== "number" || exp * 1000 <= nowMs) return "its introduction token has expired";
  if (pool !== node.nodePool) return `its introduction token is for the node pool ${JSON.stringify(pool)}`;
  if (name !== "" && name !== node.name) return `its introduction token is for the node ${JSON.stringify(name)}`;
  return undefined;
}

/**
 * Whether a new node claims the id of a removed one whose allocations belong to another pool. The servers have forgotten
 * the secret of that id, and the node would get these jobs and their rights.
 */
export function inheritsForeignJobs({ allocations, nodes }: Store, { id, nodePool }: Node): boolean {
  const slot = nodes.get(id) ? undefined : nodes.anySlotOf(id);
  return allocations.ofNode(slot).some((each) => ![nodePool, "all"].includes(allocations.jobAt(each).nodePool));
}

type Holder = { readonly slot: number; readonly task: string } | { readonly node: Node };

/** Finds the task or node that may call the API with a correctly signed token. */
export function holderOf(store: Store, claims: Claims, region: string, nowMs: number): Result<Holder> {
  const { sub, aud, exp, nomad_allocation_id: allocId, nomad_task: task, nomad_node_id: nodeId } = claims;
  // Without the audience check, any service that a task shows its token to could use it to act as that task here.
  if (![aud].flat().includes(OWN_AUDIENCE)) return err("denied", `the audience of the identity is not ${OWN_AUDIENCE}`);
  if (typeof exp === "number" && exp * 1000 <= nowMs) return err("denied", "the identity has expired");
  if (typeof allocId === "string" && typeof task === "string") {
    const slot = store.allocations.slotOf(allocId);
    const isLive = slot !== undefined && mayUseIdentity(store, slot, task);
    return isLive ? ok({ slot, task }) : err("denied", "the allocation of the identity has ended");
  }
  const node = typeof nodeId === "string" ? store.nodes.get(nodeId) : undefined;
  if (node && sub === nodeToken(store, node, region).claims["sub"]) return ok({ node });
  return err("denied", "the identity belongs to no task and no node of this region");
}
