import type {
  AclPolicy,
  AclRole,
  AdmissionPolicy,
  BindingRule,
  AutopilotConfiguration,
  Deployment,
  Evaluation,
  Job,
  JobScalingEvents,
  JobSubmission,
  JobSummary,
  MeshAuthority,
  MeshCopy,
  Namespace,
  Node,
  NodePool,
  PeriodicLaunch,
  RolloutRecord,
  RootKey,
  SchedulerConfiguration,
  SharedRow,
  SharingState,
  StoredAclToken,
  StoredMeshEntry,
  StoredQuota,
  StoredAuthMethod,
  StoredVariable,
  Timeline,
} from "#core/model";
import { type AllocationColumns, type AllocationTable } from "./allocation-table.ts";
import type { FrozenBytes } from "./byte-store.ts";
import type { TableName } from "./change.ts";
import type { Column, FrozenColumn } from "./column.ts";
import type { NodeTable } from "./node-table.ts";
import type { RowTable } from "./row-table.ts";
import type { Store } from "./store.ts";
import type { VolumeRows } from "./volume-table.ts";

/** The columns of the allocations as they were when the view was taken. */
export type FrozenAllocationColumns = { readonly [K in keyof AllocationColumns]: FrozenColumn };

export interface FrozenAllocations {
  readonly slotEnd: number;
  readonly idWords: FrozenColumn;
  readonly columns: FrozenAllocationColumns;
  readonly bytes: FrozenBytes;
  /** The values that columns refer to by number. They are not copied, because the numbers stay valid for the view. */
  readonly table: Pick<AllocationTable, "versions" | "evaluations" | "deployments" | "metrics">;
}

/**
 * The state as it was at one index. It can be read over many turns of the event loop while the state itself changes.
 * Taking a view costs one reference for each chunk of memory; a chunk is copied when it is first changed afterwards.
 * Dispose of the view when you no longer need it, so that the store can reuse freed slots.
 */
export interface FrozenStore extends Disposable {
  readonly lastIndex: number;
  readonly regionId: string;
  readonly newestEntryType: number;
  readonly tableIndexes: readonly (readonly [TableName, number])[];
  readonly nodeRemovals: Store["nodeRemovals"]["all"];
  readonly nodes: readonly Node[];
  readonly nodeTable: Pick<NodeTable, "idAt">;
  readonly jobs: RowTable<Job>;
  readonly jobVersions: RowTable<Job>;
  readonly summaries: RowTable<JobSummary>;
  readonly submissions: RowTable<JobSubmission>;
  readonly evaluations: RowTable<Evaluation>;
  readonly deployments: RowTable<Deployment>;
  readonly timelines: RowTable<Timeline>;
  readonly admissionPolicies: RowTable<AdmissionPolicy>;
  readonly meshEntries: RowTable<StoredMeshEntry>;
  readonly meshAuthority: MeshAuthority | undefined;
  readonly meshCopies: RowTable<MeshCopy>;
  readonly nodePools: RowTable<NodePool>;
  readonly namespaces: RowTable<Namespace>;
  readonly quotas: RowTable<StoredQuota>;
  readonly rollouts: RowTable<RolloutRecord>;
  readonly rootKeys: readonly RootKey[];
  readonly tokens: RowTable<StoredAclToken>;
  readonly policies: RowTable<AclPolicy>;
  readonly roles: RowTable<AclRole>;
  readonly authMethods: RowTable<StoredAuthMethod>;
  readonly bindingRules: RowTable<BindingRule>;
  readonly sharing: { readonly state: SharingState | undefined; readonly staged: RowTable<SharedRow> };
  readonly periodicLaunches: RowTable<PeriodicLaunch>;
  readonly scalingEvents: RowTable<JobScalingEvents>;
  readonly variables: RowTable<StoredVariable>;
  readonly volumes: VolumeRows;
  readonly csi: Pick<Store["csi"], "volumes" | "claims">;
  readonly autopilot: AutopilotConfiguration | undefined;
  readonly schedulerConfiguration: SchedulerConfiguration | undefined;
  readonly allocations: FrozenAllocations;
}

/** Returns a view of the state as it is now, which can be read later. */
export function freeze(store: Store): FrozenStore {
  return {
    ...store.hold(),
    lastIndex: store.lastIndex,
    regionId: store.regionId,
    newestEntryType: store.newestEntryType,
    tableIndexes: store.tableIndexes(),
    nodeRemovals: store.nodeRemovals.all,
    nodes: [...store.nodes.values()],
    nodeTable: store.nodes,
    jobs: store.jobs.clone(),
    jobVersions: store.jobVersions.clone(),
    summaries: store.summaries.clone(),
    submissions: store.submissions.clone(),
    evaluations: store.evaluations.clone(),
    deployments: store.deployments.clone(),
    admissionPolicies: store.admissionPolicies.rows.clone(),
    meshEntries: store.mesh.entries.clone(),
    meshAuthority: store.mesh.authority.row,
    meshCopies: store.mesh.copies.rows.clone(),
    nodePools: store.nodePools.clone(),
    namespaces: store.namespaces.clone(),
    quotas: store.quotas.rows.clone(),
    rollouts: store.rollouts.rows.clone(),
    rootKeys: store.rootKeys.all,
    timelines: store.timelines.rows.clone(),
    tokens: store.tokens.rows.clone(),
    policies: store.policies.rows.clone(),
    roles: store.roles.rows.clone(),
    authMethods: store.signIn.methods.clone(),
    bindingRules: store.signIn.rules.clone(),
    sharing: { state: store.sharing.row, staged: store.sharing.staged.clone() },
    periodicLaunches: store.periodicLaunches.clone(),
    scalingEvents: store.scalingEvents.clone(),
    variables: store.variables.rows.clone(),
    volumes: store.volumes.freeze(),
    csi: { volumes: store.csi.volumes.clone(), claims: store.csi.claims.clone() },
    schedulerConfiguration: store.schedulerConfiguration,
    autopilot: store.autopilot.row,
    allocations: freezeAllocations(store.allocations),
  };
}

function freezeAllocations(table: AllocationTable): FrozenAllocations {
  const columns = Object.entries(table.columns).map(([name, column]) => [name, (column as Column).freeze()]);
  return {
    slotEnd: table.slotEnd,
    idWords: table.ids.freeze(),
    columns: Object.fromEntries(columns) as FrozenAllocationColumns,
    bytes: table.bytes.freeze(),
    table,
  };
}
