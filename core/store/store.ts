import { assert } from "#core/base";
import {
  AllocationControl,
  type ClientStatus,
  type AutopilotConfiguration,
  type Deployment,
  type DesiredStatus,
  type Evaluation,
  type Job,
  type JobScalingEvents,
  type JobSubmission,
  type JobSummary,
  type Namespace,
  type Node,
  type NodePool,
  type PeriodicLaunch,
  type SchedulerConfiguration,
} from "#core/model";
import { empty } from "#core/schema";
import { decodeBinary, encodeBinary } from "#core/wire";
import { AdmissionTable } from "./admission-table.ts";
import { AllocationTable, type Health, healths, type NewAllocation, type RestoredRows } from "./allocation-table.ts";
import type { AllocationChange, AllocationEvent, ChangeSet, RowChange, TableName } from "./change.ts";
import { tableNames } from "./change.ts";
import { CsiTables } from "./csi-tables.ts";
import { DeploymentIndexes } from "./deployment-indexes.ts";
import { EvaluationCounts } from "./evaluation-counts.ts";
import { JobIndexes, type JobScalingPolicy } from "./job-indexes.ts";
import { MeshTables } from "./mesh-tables.ts";
import { NodeTable } from "./node-table.ts";
import { PolicyTable, RoleTable } from "./policy-tables.ts";
import { NodeRemovals } from "./node-removals.ts";
import { Readers } from "./readers.ts";
import { QuotaTable } from "./quota-table.ts";
import { noRestoration } from "./restoration.ts";
import { RolloutTable } from "./rollout-table.ts";
import { RootKeyTable } from "./root-key-table.ts";
import { RowTable, rowKey, versionKey } from "./row-table.ts";
import { SingleRow } from "./single-row.ts";
import { SequencedTable } from "./sequenced-table.ts";
import { ServiceTable } from "./service-table.ts";
import { SharingTable } from "./sharing-table.ts";
import { SignInTables } from "./sign-in-tables.ts";
import { TimelineTable } from "./timeline-table.ts";
import { TokenTable } from "./token-table.ts";
import { VariableTable } from "./variable-table.ts";
import { VolumeTable } from "./volume-table.ts";

const BLANK_CONTROL = empty(AllocationControl);

export interface AllocationStatuses {
  readonly desired: DesiredStatus;
  readonly client: ClientStatus;
  readonly timeMs: number;
}

/**
 * The state of a region. Reading is synchronous and needs no snapshot. Only `core/fsm` writes: it calls `begin`, then
 * the methods that write, and then `finish`, which returns the change set.
 */
export class Store {
  readonly nodes = new NodeTable();
  readonly allocations = new AllocationTable();
  readonly jobs = new SequencedTable<Job>((row) => row.modifyIndex);
  readonly jobVersions = new RowTable<Job>();
  readonly jobSizes = this.allocations.jobSizes;
  readonly summaries = new RowTable<JobSummary>();
  readonly submissions = new RowTable<JobSubmission>();
  readonly evaluations = new SequencedTable<Evaluation>((row) => row.createIndex);
  readonly deployments = new SequencedTable<Deployment>((row) => row.createIndex);
  readonly admissionPolicies = new AdmissionTable((change) => this.#note(change));
  readonly mesh = new MeshTables((change) => this.#note(change));
  readonly nodePools = new RowTable<NodePool>();
  readonly namespaces = new RowTable<Namespace>();
  readonly quotas: QuotaTable = new QuotaTable(this, (change) => this.#note(change));
  readonly periodicLaunches = new RowTable<PeriodicLaunch>();
  readonly scalingEvents = new RowTable<JobScalingEvents>();
  readonly rollouts: RolloutTable = new RolloutTable(this, (change) => this.#note(change));
  readonly rootKeys = new RootKeyTable((change) => this.#note(change));
  readonly timelines = new TimelineTable((change) => this.#note(change));
  readonly tokens = new TokenTable((change) => this.#note(change));
  readonly policies = new PolicyTable((change) => this.#note(change));
  readonly roles = new RoleTable((change) => this.#note(change));
  readonly signIn = new SignInTables((change) => this.#note(change));
  readonly sharing = new SharingTable((change) => this.#note(change));
  readonly services = new ServiceTable(this.allocations, (change) => this.#note(change));
  readonly variables = new VariableTable((change) => this.#note(change));
  readonly volumes = new VolumeTable((change) => this.#note(change));
  readonly csi = new CsiTables((change) => this.#note(change));
  readonly #evaluationsOfJob = new RowTable<string>();
  readonly #jobIndexes = new JobIndexes();
  readonly #deploymentIndexes = new DeploymentIndexes(this.deployments);
  readonly #evaluationCounts = new EvaluationCounts(this.allocations);
  readonly #indexes = new Map<TableName, number>();
  readonly autopilot = new SingleRow<AutopilotConfiguration>("autopilot_config", (change) => this.#note(change));
  readonly #scheduling = new SingleRow<SchedulerConfiguration>("scheduler_config", (change) => this.#note(change));
  readonly nodeRemovals = new NodeRemovals();
  restoration = noRestoration;
  /** The highest type of entry that has been applied, or 0 while all entries have had types of the first release. */
  newestEntryType = 0;
  #regionId = "";
  #rowChanges: RowChange[] = [];
  #allocationChanges: AllocationChange[] = [];
  #index = 0;
  readonly #readers = new Readers();

  /** The random id of this state. The first leader of the region writes it; before that it is empty. */
  get regionId(): string {
    return this.#regionId;
  }

  /** Sets the id of the region's state. If it already has one, nothing changes. */
  bootstrapRegion(regionId: string): void {
    this.#regionId ||= regionId;
  }

  /** The index of the last applied log entry. */
  get lastIndex(): number {
    return this.#index;
  }

  /** Returns the index of the last log entry that changed one of these tables, or 0 if none did. */
  tableIndex(...tables: readonly TableName[]): number {
    return Math.max(...tables.map((table) => this.#indexes.get(table) ?? 0));
  }

  begin(index: number): void {
    this.#index = index;
    this.#rowChanges = [];
    this.#allocationChanges = [];
    if (!this.#readers.beginPeriod()) return;
    this.allocations.recycle();
    this.nodes.recycle();
  }

  finish(): ChangeSet {
    return { index: this.#index, rows: this.#rowChanges, allocations: this.#allocationChanges };
  }

  /**
   * Keeps all current slots and shared value numbers valid, across turns of the event loop, until the returned object
   * is disposed of. The rows themselves may change or be removed, but no slot is reused for another row.
   */
  hold(): Disposable {
    return this.#readers.hold();
  }

  job(namespace: string, id: string): Job | undefined {
    return this.jobs.get(rowKey(namespace, id));
  }

  jobVersion(namespace: string, id: string, version: number): Job | undefined {
    return this.jobVersions.get(versionKey(namespace, id, version));
  }

  /** Returns the stored versions of a job, newest first. */
  versionsOf(namespace: string, id: string): Job[] {
    return [...this.jobVersions.values(rowKey(namespace, id, ""))].reverse();
  }

  summary(namespace: string, id: string): JobSummary | undefined {
    return this.summaries.get(rowKey(namespace, id));
  }

  submission(namespace: string, id: string, version: number): JobSubmission | undefined {
    return this.submissions.get(versionKey(namespace, id, version));
  }

  evaluationsOf(namespace: string, jobId: string): Evaluation[] {
    const ids = [...this.#evaluationsOfJob.values(rowKey(namespace, jobId, ""))];
    return ids.map((id) => this.evaluations.get(id)).filter((evaluation) => evaluation !== undefined);
  }

  /** Returns a job's open evaluations without visiting the finished ones, of which a system job can have many. */
  openEvaluationsOf(namespace: string, jobId: string): Evaluation[] {
    return this.#evaluationCounts.openOf(namespace, jobId);
  }

  /** Returns the evaluations that are waiting or being processed. */
  openEvaluations(): Evaluation[] {
    return [...this.#evaluationCounts.open].flatMap((id) => this.evaluations.get(id) ?? []);
  }

  get openEvaluationIds(): ReadonlySet<string> {
    return this.#evaluationCounts.open;
  }

  deploymentsOf(namespace: string, jobId: string): Deployment[] {
    return this.#deploymentIndexes.of(namespace, jobId);
  }

  /** Returns the newest deployment of a job that is not merely reserved, or undefined if it has none. */
  latestDeployment(namespace: string, jobId: string): Deployment | undefined {
    return this.#deploymentIndexes.latest(namespace, jobId);
  }

  /** The ids of the deployments that are still active. */
  get activeDeployments(): ReadonlySet<string> {
    return this.#deploymentIndexes.active;
  }

  get schedulerConfiguration(): SchedulerConfiguration | undefined {
    return this.#scheduling.row;
  }

  /** Returns the system and sysbatch jobs that are not stopped. */
  systemJobs(): Job[] {
    return this.#jobsAt(this.#jobIndexes.system);
  }

  /** Returns the system jobs that a node should catch up on. A launch that has ended is over for all nodes. */
  openSystemJobs(): Job[] {
    return this.systemJobs().filter(({ parentId, status }) => parentId === "" || status !== "dead");
  }

  /** Returns the periodic jobs that are launched by their schedules. */
  scheduledJobs(): Job[] {
    return this.#jobsAt(this.#jobIndexes.scheduled);
  }

  /** The scaling policies of the jobs that are not stopped. Each key begins with the id of a policy and a separator. */
  get scalingPolicies(): Pick<RowTable<JobScalingPolicy>, "values" | "clone"> {
    return this.#jobIndexes.scaling;
  }

  #jobsAt(keys: Iterable<string>): Job[] {
    return [...keys].map((key) => this.jobs.get(key)).filter((job) => job !== undefined);
  }

  /** Returns the job that was dispatched from this parent with this idempotency token. */
  dispatchedJob(namespace: string, parentId: string, token: string): Job | undefined {
    const key = this.#jobIndexes.dispatched(namespace, parentId, token);
    return key === undefined ? undefined : this.jobs.get(key);
  }

  putJob(job: Job): void {
    this.jobs.set(rowKey(job.namespace, job.id), job);
    this.#jobIndexes.put(job);
    this.csi.plugins.followJob(job.namespace, job.id, job);
    this.#note({ table: "jobs", id: job.id, namespace: job.namespace, kind: "upsert" });
    this.putJobVersion(job);
  }

  putJobVersion(job: Job): void {
    const key = versionKey(job.namespace, job.id, job.version);
    this.jobSizes.replaceVersion(this.jobVersions.get(key), job);
    this.jobVersions.set(key, job);
    this.#note({ table: "job_versions", id: job.id, namespace: job.namespace, kind: "upsert" });
  }

  deleteJob(namespace: string, id: string): void {
    const job = this.job(namespace, id);
    if (job) this.#jobIndexes.delete(job);
    this.csi.plugins.followJob(namespace, id, undefined);
    for (const version of this.versionsOf(namespace, id)) this.deleteJobVersion(version);
    this.jobs.delete(rowKey(namespace, id));
    this.summaries.delete(rowKey(namespace, id));
    this.deletePeriodicLaunch(namespace, id);
    this.jobSizes.replaceEvents(this.scalingEventsOf(namespace, id), undefined);
    if (this.scalingEvents.delete(rowKey(namespace, id)))
      this.#note({ table: "scaling_event", id, namespace, kind: "delete" });
    this.#note({ table: "jobs", id, namespace, kind: "delete" });
    this.#note({ table: "job_summaries", id, namespace, kind: "delete" });
  }

  deleteJobVersion({ namespace, id, version }: Job): void {
    const key = versionKey(namespace, id, version);
    this.jobSizes.replaceVersion(this.jobVersions.get(key), undefined);
    this.jobSizes.replaceSubmission(this.submissions.get(key), undefined);
    this.jobVersions.delete(key);
    this.submissions.delete(key);
    this.#note({ table: "job_versions", id, namespace, kind: "delete" });
  }

  putSummary(summary: JobSummary): void {
    this.summaries.set(rowKey(summary.namespace, summary.jobId), summary);
    this.#note({ table: "job_summaries", id: summary.jobId, namespace: summary.namespace, kind: "upsert" });
  }

  periodicLaunch(namespace: string, jobId: string): PeriodicLaunch | undefined {
    return this.periodicLaunches.get(rowKey(namespace, jobId));
  }

  putPeriodicLaunch(launch: PeriodicLaunch): void {
    const { namespace, jobId } = launch;
    this.periodicLaunches.set(rowKey(namespace, jobId), launch);
    this.#note({ table: "periodic_launch", id: jobId, namespace, kind: "upsert" });
  }

  deletePeriodicLaunch(namespace: string, jobId: string): void {
    if (this.periodicLaunches.delete(rowKey(namespace, jobId)))
      this.#note({ table: "periodic_launch", id: jobId, namespace, kind: "delete" });
  }

  scalingEventsOf(namespace: string, jobId: string): JobScalingEvents | undefined {
    return this.scalingEvents.get(rowKey(namespace, jobId));
  }

  putScalingEvents(events: JobScalingEvents): void {
    const { namespace, jobId } = events;
    this.jobSizes.replaceEvents(this.scalingEventsOf(namespace, jobId), events);
    this.scalingEvents.set(rowKey(namespace, jobId), events);
    this.#note({ table: "scaling_event", id: jobId, namespace, kind: "upsert" });
  }

  putSubmission(submission: JobSubmission): void {
    const { namespace, jobId, version } = submission;
    this.jobSizes.replaceSubmission(this.submission(namespace, jobId, version), submission);
    this.submissions.set(versionKey(namespace, jobId, version), submission);
    this.#note({ table: "job_submissions", id: jobId, namespace, kind: "upsert" });
  }

  putEvaluation(evaluation: Evaluation): void {
    const { id, namespace, jobId } = evaluation;
    const known = this.evaluations.get(id);
    this.#evaluationCounts.change(known, evaluation);
    this.jobSizes.replaceEvaluation(known, evaluation);
    this.evaluations.set(id, evaluation);
    this.#evaluationsOfJob.set(rowKey(namespace, jobId, id), id);
    this.#note({ table: "evals", id, namespace, kind: "upsert", jobId });
  }

  deleteEvaluation({ id, namespace, jobId }: Evaluation): void {
    const known = this.evaluations.get(id);
    this.#evaluationCounts.change(known, undefined);
    this.jobSizes.replaceEvaluation(known, undefined);
    this.evaluations.delete(id);
    this.#evaluationsOfJob.delete(rowKey(namespace, jobId, id));
    this.#note({ table: "evals", id, namespace, kind: "delete", jobId });
  }

  putDeployment(deployment: Deployment): void {
    const { id, namespace, jobId } = deployment;
    this.deployments.set(id, deployment);
    this.#deploymentIndexes.put(deployment);
    this.#note({ table: "deployments", id, namespace, kind: "upsert", jobId });
  }

  deleteDeployment(deployment: Deployment): void {
    const { id, namespace, jobId } = deployment;
    this.deployments.delete(id);
    this.#deploymentIndexes.delete(deployment);
    this.#note({ table: "deployments", id, namespace, kind: "delete", jobId });
  }

  /** Adds an allocation that should run, and counts its resources on its node. */
  placeAllocation(row: NewAllocation): number {
    const { allocations, nodes } = this;
    const slot = allocations.insert(row, this.#index);
    nodes.countAllocation(row.node, 1);
    this.#account(slot, 1);
    this.#touchAllocation(slot, "placed", row.timeMs);
    return slot;
  }

  /** Makes an allocation belong to another version of its job, after an in-place update. */
  moveAllocation(slot: number, row: Pick<NewAllocation, "version" | "evaluation" | "deployment" | "timeMs">): void {
    const isLive = this.allocations.isLiveAt(slot);
    if (isLive) this.#account(slot, -1);
    this.allocations.move(slot, row.version, row.evaluation, row.deployment);
    if (isLive) this.#account(slot, 1);
    this.#touchAllocation(slot, "placed", row.timeMs);
  }

  /** Changes the statuses of an allocation. If it is no longer live afterwards, its resources are free again. */
  setAllocationStatuses(slot: number, event: "desired" | "client", statuses: AllocationStatuses): void {
    const { allocations } = this;
    const wasLive = allocations.isLiveAt(slot);
    allocations.setStatuses(slot, statuses.desired, statuses.client);
    const isLive = allocations.isLiveAt(slot);
    if (wasLive !== isLive) this.#account(slot, isLive ? 1 : -1);
    if (statuses.desired !== "run" || !isLive) this.services.set(slot, [], this.#index);
    this.#touchAllocation(slot, event, statuses.timeMs);
  }

  /** Adds the resources of an allocation to the sums of its node (`sign` 1) or subtracts them (-1). */
  #account(slot: number, sign: 1 | -1): void {
    const { allocations, nodes } = this;
    const version = allocations.versionAt(slot);
    nodes.account(allocations.columns.node.get(slot), allocations.usageAt(slot), version.job.priority, sign);
    this.quotas.countAllocation(version, sign);
  }

  /** Updates the fields of an allocation that the servers control, apart from its desired status. */
  changeAllocationControl(slot: number, change: Partial<AllocationControl>): void {
    const { columns } = this.allocations;
    this.allocations.setPart("control", slot, encodeBinary(AllocationControl, { ...this.controlAt(slot), ...change }));
    if (change.nextAllocation !== undefined) columns.isReplaced.set(slot, change.nextAllocation === "" ? 0 : 1);
    columns.modifyIndex.set(slot, this.#index);
  }

  controlAt(slot: number): AllocationControl {
    const address = this.allocations.columns.control.get(slot);
    if (address === 0) return BLANK_CONTROL;
    const control = decodeBinary(AllocationControl, this.allocations.bytes.get(address));
    assert(control.ok, () => `allocation ${this.allocations.idAt(slot)}: the servers' part does not decode`);
    return control.value;
  }

  setAllocationHealth(slot: number, health: Health): void {
    this.allocations.columns.health.set(slot, healths.indexOf(health));
  }

  /** Adds allocations from a snapshot, like `AllocationTable.restore`, and counts their resources and services. */
  restoreAllocations(rows: RestoredRows): void {
    const { allocations, nodes } = this;
    allocations.restore(rows);
    for (let slot = allocations.slotEnd - rows.count; slot < allocations.slotEnd; slot++) {
      nodes.countAllocation(allocations.columns.node.get(slot), 1);
      if (allocations.isLiveAt(slot)) this.#account(slot, 1);
      this.services.restore(slot);
    }
  }

  deleteAllocation(slot: number): void {
    const { allocations, nodes } = this;
    const node = allocations.columns.node.get(slot);
    this.services.set(slot, [], this.#index);
    if (allocations.isLiveAt(slot)) this.#account(slot, -1);
    allocations.remove(slot);
    nodes.countAllocation(node, -1);
    this.#noteAllocation(slot, "deleted");
  }

  putNode(node: Node): void {
    this.csi.plugins.followNode(this.nodes.get(node.id), node);
    this.nodes.upsert(node);
    this.#note({ table: "nodes", id: node.id, namespace: "", kind: "upsert" });
  }

  deleteNode(id: string): void {
    this.csi.plugins.followNode(this.nodes.get(id), undefined);
    this.nodes.delete(id);
    this.nodeRemovals.note(id, this.#index);
    this.#note({ table: "nodes", id, namespace: "", kind: "delete" });
  }

  putNodePool(pool: NodePool): void {
    this.nodePools.set(pool.name, pool);
    this.#note({ table: "node_pools", id: pool.name, namespace: "", kind: "upsert" });
  }

  deleteNodePool(name: string): void {
    this.nodePools.delete(name);
    this.#note({ table: "node_pools", id: name, namespace: "", kind: "delete" });
  }

  putNamespace(namespace: Namespace): void {
    this.namespaces.set(namespace.name, namespace);
    this.#note({ table: "namespaces", id: namespace.name, namespace: "", kind: "upsert" });
  }

  deleteNamespace(name: string): void {
    this.timelines.deleteNamespace(name);
    this.namespaces.delete(name);
    this.#note({ table: "namespaces", id: name, namespace: "", kind: "delete" });
  }

  putSchedulerConfiguration(configuration: SchedulerConfiguration): void {
    this.#scheduling.put(configuration);
  }

  /** Sets the index of a table during a restore. */
  restoreTableIndex(table: TableName, index: number): void {
    this.#indexes.set(table, index);
  }

  tableIndexes(): readonly (readonly [TableName, number])[] {
    return tableNames.map((table) => [table, this.#indexes.get(table) ?? 0]);
  }

  #touchAllocation(slot: number, event: AllocationEvent, timeMs: number): void {
    const { columns } = this.allocations;
    columns.modifyIndex.set(slot, this.#index);
    columns.modifyTimeMs.set(slot, timeMs);
    if (event !== "client") columns.allocModifyIndex.set(slot, this.#index);
    this.#noteAllocation(slot, event);
  }

  #noteAllocation(slot: number, event: AllocationEvent): void {
    this.#indexes.set("allocs", this.#index);
    this.#allocationChanges.push({ slot, event });
  }

  #note(change: RowChange): void {
    this.#indexes.set(change.table, this.#index);
    this.#rowChanges.push(change);
    this.quotas.follow(change);
  }
}
