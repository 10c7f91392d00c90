import type { Command } from "#core/fsm";
import {
  AclPolicy,
  AclRole,
  AclTokenStub,
  Allocation,
  AuthMethodStub,
  BindingRule,
  CSIPlugin,
  CSIVolume,
  Deployment,
  Evaluation,
  HostVolume,
  Job,
  Node,
  NodePool,
  ServiceRegistration,
  type StoredAclToken,
  Variable,
} from "#core/model";
import type { Struct } from "#core/schema";
import {
  type ChangeSet,
  csiPluginSummary,
  keepAllocation,
  readCsiVolume,
  readServices,
  rowKey,
  type Store,
  type TableName,
} from "#core/store";
import { shownVariable } from "#core/variables";
import { encodeJson } from "#core/wire";
import type { RegionEvent, TopicName } from "./event.ts";

type Change = ChangeSet["rows"][number];

/**
 * Matches the empty fields that Nomad leaves out of events. The pattern cannot match inside a JSON string, because
 * quotes are escaped there.
 */
const OMITTED_FIELDS = /,"(?:(?:Job|TaskStates|NetworkStatus)":null|ClientDescription":"")/g;

/**
 * The event type for each command. As in Nomad, the type of most events depends on the log entry that caused them, and
 * not on the object that changed.
 */
const typeOfCommand: ReadonlyMap<string | undefined, string> = new Map<Command["name"], string>([
  ["jobRegister", "JobRegistered"],
  ["jobDispatch", "JobRegistered"],
  ["jobScale", "JobRegistered"],
  ["periodicLaunches", "JobRegistered"],
  ["jobDeregister", "JobDeregistered"],
  ["evaluationUpdate", "EvaluationUpdated"],
  ["planResult", "PlanResult"],
  ["nodeReports", "AllocationUpdated"],
  ["deploymentStatus", "DeploymentStatusUpdate"],
  ["deploymentPromotion", "DeploymentPromotion"],
  ["progressiveUpdate", "DeploymentTrafficUpdate"],
  ["deploymentHealth", "DeploymentAllocHealth"],
  ["nodeRegister", "NodeRegistration"],
  ["nodeDeregister", "NodeDeregistration"],
  ["nodeEligibility", "NodeEligibility"],
  ["nodeDrain", "NodeDrain"],
  ["drainCompletion", "NodeDrain"],
  ["csiClaimPut", "CSIVolumeClaim"],
  ["csiClaimRemove", "CSIVolumeClaim"],
]);

interface Topic<T> {
  readonly topic: TopicName;
  /** The key of the object in the payload. It defaults to the name of the topic. */
  readonly member?: string;
  readonly find: (store: Store, change: Change) => T | undefined;
  readonly encode: (row: T) => string;
  readonly filterKeys?: (row: T) => readonly string[];
  /** The event type of a change whose command is not in `typeOfCommand`. */
  readonly changed: string;
  /** The event type of a deletion, and the field that identifies the object. If unset, deletions are not reported. */
  readonly deleted?: readonly [type: string, field: string];
}

type Describe = (store: Store, change: Change, type: string | undefined) => RegionEvent | undefined;

function describing<T>({ topic, member = topic, find, encode, filterKeys, changed, deleted }: Topic<T>): Describe {
  return (store, change, type) => {
    const { id: key, namespace } = change;
    const row = find(store, change);
    if (row !== undefined) {
      const payload = (): string => `{"${member}":${encode(row)}${topic === "Variable" ? ',"Deleted":false' : ""}}`;
      return { topic, type: type ?? changed, key, namespace, filterKeys: filterKeys?.(row) ?? null, payload };
    }
    if (!deleted) return undefined;
    const payload = (): string =>
      JSON.stringify({ [member]: { [deleted[1]]: key, Namespace: namespace || undefined }, Deleted: true });
    return { topic, type: type ?? deleted[0], key, namespace, filterKeys: null, payload };
  };
}

function encoding<T>(noun: Struct<T>): (row: T) => string {
  return (row) => encodeJson(noun, row);
}

function tokenJson(token: StoredAclToken): string {
  const roles = token.roleIds?.map((id) => ({ id, name: "" })) ?? null;
  return encodeJson(AclTokenStub, { ...token, roles, hash: null, expirationTimeMs: token.expirationTimeMs || null });
}

const topics: Readonly<Partial<Record<TableName, Describe>>> = {
  jobs: describing({
    topic: "Job",
    find: (store, { namespace, id }) => store.job(namespace, id),
    encode: encoding<Job>(Job),
    changed: "JobRegistered",
    deleted: ["JobBatchDeregistered", "ID"],
  }),
  evals: describing({
    topic: "Evaluation",
    find: (store, { id }) => store.evaluations.get(id),
    encode: encoding<Evaluation>(Evaluation),
    filterKeys: ({ jobId, deploymentId }) => [jobId, deploymentId],
    changed: "EvaluationUpdated",
  }),
  deployments: describing({
    topic: "Deployment",
    find: (store, { id }) => store.deployments.get(id),
    encode: encoding<Deployment>(Deployment),
    filterKeys: ({ jobId }) => [jobId],
    changed: "DeploymentStatusUpdate",
  }),
  nodes: describing({
    topic: "Node",
    find: (store, { id }) => store.nodes.get(id),
    encode: (node) => `${encodeJson(Node, node).slice(0, -1)},"Drain":${node.drainStrategy !== null}}`,
    changed: "NodeStreamEvent",
    deleted: ["NodeDeregistration", "ID"],
  }),
  node_pools: describing({
    topic: "NodePool",
    find: (store, { id }) => store.nodePools.get(id),
    encode: encoding<NodePool>(NodePool),
    changed: "NodePoolUpserted",
    deleted: ["NodePoolDeleted", "Name"],
  }),
  host_volumes: describing({
    topic: "HostVolume",
    member: "Volume",
    find: (store, { namespace, id }) => store.volumes.get(namespace, id),
    encode: encoding<HostVolume>(HostVolume),
    filterKeys: ({ id, name, pluginId }) => [id, name, pluginId],
    changed: "HostVolumeRegistered",
    deleted: ["HostVolumeDeleted", "ID"],
  }),
  csi_volumes: describing({
    topic: "CSIVolume",
    member: "Volume",
    find: (store, { namespace, id }) => readCsiVolume(store, namespace, id),
    encode: encoding<CSIVolume>(CSIVolume),
    filterKeys: ({ id, name, pluginId }) => [id, name, pluginId],
    changed: "CSIVolumeRegistered",
    deleted: ["CSIVolumeDeregistered", "ID"],
  }),
  csi_plugins: describing({
    topic: "CSIPlugin",
    member: "Plugin",
    find: (store, { id }) => csiPluginSummary(store, id),
    encode: encoding<CSIPlugin>(CSIPlugin),
    filterKeys: ({ id }) => [id],
    changed: "CSIPluginUpdated",
    deleted: ["CSIPluginDeleted", "ID"],
  }),
  variables: describing({
    topic: "Variable",
    member: "Metadata",
    find: (store, { namespace, id }) => store.variables.get(namespace, id),
    encode: (variable) => encodeJson(Variable, shownVariable({ ...variable, lock: null })),
    changed: "VariableUpdated",
    deleted: ["VariableUpdated", "Path"],
  }),
  acl_token: describing({
    topic: "ACLToken",
    find: (store, { id }) => store.tokens.get(id),
    encode: tokenJson,
    changed: "ACLTokenUpserted",
    deleted: ["ACLTokenDeleted", "AccessorID"],
  }),
  acl_policy: describing({
    topic: "ACLPolicy",
    find: (store, { id }) => store.policies.get(id),
    encode: encoding<AclPolicy>(AclPolicy),
    changed: "ACLPolicyUpserted",
    deleted: ["ACLPolicyDeleted", "Name"],
  }),
  acl_auth_methods: describing({
    topic: "ACLAuthMethod",
    member: "AuthMethod",
    find: (store, { id }) => store.signIn.methods.get(id),
    encode: encoding<AuthMethodStub>(AuthMethodStub),
    changed: "ACLAuthMethodUpserted",
    deleted: ["ACLAuthMethodDeleted", "Name"],
  }),
  acl_binding_rules: describing({
    topic: "ACLBindingRule",
    find: (store, { id }) => store.signIn.rules.get(id),
    encode: encoding<BindingRule>(BindingRule),
    filterKeys: ({ authMethod }) => [authMethod],
    changed: "ACLBindingRuleUpserted",
    deleted: ["ACLBindingRuleDeleted", "ID"],
  }),
  acl_roles: describing({
    topic: "ACLRole",
    find: (store, { id }) => store.roles.get(id),
    encode: encoding<AclRole>(AclRole),
    filterKeys: ({ name }) => [name],
    changed: "ACLRoleUpserted",
    deleted: ["ACLRoleDeleted", "ID"],
  }),
};

/**
 * Creates the events for changed rows. Row objects are immutable, so the events need no copies. A row that an entry
 * writes twice gets one event.
 */
export function rowEvents({ rows, command }: ChangeSet, store: Store): RegionEvent[] {
  const type = typeOfCommand.get(command);
  const events = rows.map((row) => topics[row.table]?.(store, row, type)).filter((event) => event !== undefined);
  if (events.length < 2) return events;
  return [...new Map(events.map((event) => [rowKey(event.topic, event.namespace, event.key), event])).values()];
}

/** Creates the events for allocations and their services. Both are changed in place, so the events hold copies. */
export function allocationEvents({ rows, allocations, command }: ChangeSet, store: Store): RegionEvent[] {
  const type = typeOfCommand.get(command) ?? "AllocationUpdateDesiredStatus";
  const table = store.allocations;
  const slots = [...new Set(allocations.map(({ slot }) => slot))].filter((slot) => table.isUsedAt(slot));
  const events = slots.map((slot): RegionEvent => {
    const read = keepAllocation(store, slot);
    const { namespace, id: jobId } = table.jobAt(slot);
    const payload = (): string =>
      `{"Allocation":${encodeJson(Allocation, { ...read(), job: null }).replace(OMITTED_FIELDS, "")}}`;
    return {
      topic: "Allocation",
      type,
      key: table.idAt(slot),
      namespace,
      filterKeys: [jobId, table.deployments.at(table.columns.deployment.get(slot))],
      payload,
    };
  });
  return [...events, ...rows.flatMap((change) => serviceEvents(change, store))];
}

function serviceEvents({ id: name, services }: Change, store: Store): RegionEvent[] {
  if (!services) return [];
  const [before = [], after = []] = [services.before, services.after].map((stored) =>
    readServices(
      store,
      services.slot,
      stored.filter((service) => service.name === name),
    ),
  );
  const gone = before.filter(({ id }) => !after.some((service) => service.id === id));
  return [...gone, ...after].map((service, at) => ({
    topic: "Service",
    type: at < gone.length ? "ServiceDeregistration" : "ServiceRegistration",
    key: service.id,
    namespace: service.namespace,
    filterKeys: [service.jobId, name],
    payload: () => `{"Service":${encodeJson(ServiceRegistration, service)}}`,
  }));
}
