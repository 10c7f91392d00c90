import { assert, failure, FailureError, ok, type Result } from "#core/base";
import type { ClientStatus } from "#core/model";
import { type ChangeSet, type GroupVersion, type JobCounts, rowKey, type Store } from "#core/store";
import { readBinary, writeBinary } from "#core/wire";
import { admissionRules } from "./admission-policies.ts";
import { applyNodeReports, applyPlanResult } from "./apply-allocations.ts";
import { putEvaluations } from "./apply-evaluations.ts";
import { applyDeploymentHealth, applyDeploymentPromotion, applyDeploymentStatus } from "./apply-deployments.ts";
import { applyJobDeregister, applyJobRegister } from "./apply-jobs.ts";
import { keyringRules } from "./apply-keyring.ts";
import { applyJobDispatch, applyPeriodicLaunches } from "./apply-launches.ts";
import { applyNodeDeregister, applyNodeEligibility, applyNodeRegister, applyNodeStatus } from "./apply-nodes.ts";
import {
  applyAllocationReplace,
  applyAllocationMigration,
  applyDrainCompletion,
  applyDrainDeadline,
  applyNodeDrain,
} from "./apply-drain.ts";
import { applyNodePoolDelete, applyNodePoolPut, ensurePools } from "./apply-pools.ts";
import { applyEvaluationsDelete, applySummariesRepair } from "./apply-maintenance.ts";
import { applyNamespaceDelete, applyNamespacePut } from "./apply-namespaces.ts";
import { quotaRules } from "./apply-quotas.ts";
import { applyReap } from "./apply-reap.ts";
import { applyForcedRetry } from "./apply-retry.ts";
import { rolloutRules } from "./apply-rollouts.ts";
import { applyJobScale } from "./apply-scale.ts";
import { applySchedulerConfigure } from "./apply-scheduler.ts";
import { applyServiceDelete } from "./apply-services.ts";
import { refuseSharedWrite, sharingRules } from "./apply-sharing.ts";
import { signInRules } from "./apply-sign-in.ts";
import { tokenRules } from "./apply-tokens.ts";
import { variableRules } from "./apply-variables.ts";
import { applyJobStability, applyVersionTagging } from "./apply-versions.ts";
import { volumeRules } from "./apply-volumes.ts";
import { autopilotRules } from "./autopilot.ts";
import { countChild } from "./children.ts";
import { type Command, type CommandName, commandTypes } from "./commands.ts";
import { csiRules } from "./csi.ts";
import {
  decodeEntry,
  encodeEntry,
  FIRST_RELEASE_TYPE_MAX,
  FLAG_IGNORABLE,
  type LogEntry,
  type ReadEntry,
} from "./entry.ts";
import { statusOf } from "./job-status.ts";
import { meshRules } from "./mesh.ts";
import type { Applying, Outcome } from "./outcome.ts";
import { DeploymentCounts } from "./deployment-counts.ts";
import { progressiveRules } from "./progressive.ts";
import { restoreRules } from "./restore.ts";
import { SummaryChanges } from "./summary.ts";
import { timelineRules } from "./timelines.ts";

/** The result of applying an entry: the changes to the state, and the answer for the caller who proposed it. */
export interface Applied {
  readonly changes: ChangeSet;
  readonly outcome: Result<Outcome>;
}

const ENTRY_VERSION = 1;

const namesByNumber = new Map<number, CommandName>(
  (Object.keys(commandTypes) as CommandName[]).map((name) => [commandTypes[name].number, name]),
);
assert(namesByNumber.size === Object.keys(commandTypes).length, "two commands of the log share a number");

/** The numbers of the types of entries that this version can apply. */
export const knownEntryTypes: readonly number[] = [...namesByNumber.keys()];

/** Whether a server must know this type of entry, because the state may contain the effects of such entries. */
export function isEntryTypeInUse(type: number, store: Store): boolean {
  return type <= Math.max(FIRST_RELEASE_TYPE_MAX, store.newestEntryType);
}

export function entryTypeOf({ name }: Command): number {
  return commandTypes[name].number;
}

export function encodeCommand(command: Command, context: Pick<LogEntry, "timeMs" | "seed" | "requestId">): Uint8Array {
  const { number, payload } = commandTypes[command.name];
  const { timeMs, seed, requestId } = context;
  return encodeEntry({ type: number, version: ENTRY_VERSION, flags: 0, timeMs, seed, requestId }, (writer) =>
    writeBinary(writer, payload as never, command.payload as never),
  );
}

/**
 * Applies log entries to the state. The result depends only on the entries: there is no clock and no random number
 * here.
 */
export class StateMachine {
  #store: Store;

  constructor(store: Store) {
    this.#store = store;
  }

  /** The current state. Do not keep a reference to it across an `await`, because a restore replaces it. */
  get store(): Store {
    return this.#store;
  }

  replace(store: Store): void {
    this.#store = store;
  }

  /**
   * Applies the committed entry at `index`. If the type of the entry is unknown, a newer version of Drover wrote it.
   * This server then stops, because its state would differ from that of the others. Any other entry that cannot be
   * applied is refused. All servers refuse it in the same way, and the caller who proposed it gets the reason.
   */
  apply(index: number, bytes: Uint8Array): Applied {
    this.store.begin(index + this.store.restoration.indexOffset);
    const entry = decodeEntry(bytes);
    if (!entry.ok) return { changes: this.store.finish(), outcome: entry };
    const { type, version } = entry.value;
    const name = namesByNumber.get(type);
    if (name !== undefined && version <= ENTRY_VERSION) return this.#applyCommand(entry.value, name, bytes.length);
    if ((entry.value.flags & FLAG_IGNORABLE) === 0) {
      const unknown = name === undefined ? `the unknown type ${type}` : `version ${version} of type ${type}`;
      const message = `log entry ${index} has ${unknown}: this server is too old for its region`;
      throw new FailureError(failure("not_built", message, { hint: "start a newer version of Drover" }));
    }
    return { changes: this.store.finish(), outcome: ok({}) };
  }

  #applyCommand(entry: ReadEntry, name: CommandName, entryBytes: number): Applied {
    if (!isEntryTypeInUse(entry.type, this.store)) this.store.newestEntryType = entry.type;
    const payload = readBinary(commandTypes[name].payload as never, entry.content);
    if (!payload.ok) return { changes: this.store.finish(), outcome: payload };
    const applying = new AppliedEntry(this.store, this.store.lastIndex, entry.timeMs);
    const outcome = refuseSharedWrite(applying, name, payload.value) ?? rules[name](applying, payload.value as never);
    applying.settle();
    if (outcome.ok && outcome.value.restored) this.#store = outcome.value.restored;
    // `command` comes first, because V8 would create a hidden class for every change set if it followed the spread.
    return { changes: { command: name, entryBytes, ...this.store.finish() }, outcome };
  }
}

/** Collects what an entry does to jobs. */
class JobChanges {
  readonly touched = new Map<string, readonly [namespace: string, jobId: string]>();
  /** The jobs of the allocations that the entry changed. */
  readonly counted = new Set<JobCounts>();
  readonly summaries = new SummaryChanges();
  readonly deployments = new DeploymentCounts();
}

class AppliedEntry implements Applying {
  readonly store: Store;
  readonly index: number;
  readonly timeMs: number;
  #changes: JobChanges | undefined = undefined;

  constructor(store: Store, index: number, timeMs: number) {
    this.store = store;
    this.index = index;
    this.timeMs = timeMs;
  }

  /** The collections are created on demand, because many entries affect no job. */
  get #jobs(): JobChanges {
    return (this.#changes ??= new JobChanges());
  }

  touchJob(namespace: string, jobId: string): void {
    this.#jobs.touched.set(rowKey(namespace, jobId), [namespace, jobId]);
  }

  noteStatusChange(version: GroupVersion, from: ClientStatus | null, to: ClientStatus): void {
    this.#jobs.counted.add(version.jobCounts);
    this.#jobs.summaries.noteStatusChange(version, from, to);
  }

  countHealth(slot: number, change: 1 | -1): void {
    this.#jobs.deployments.count(this.store, slot, change);
  }

  addCanary(slot: number): void {
    this.#jobs.deployments.addCanary(this.store, slot);
  }

  /** Updates the deployments, and the summaries and statuses of the jobs that the entry has affected. */
  settle(): void {
    if (!this.#changes) return;
    this.#jobs.deployments.settle(this.store, this.index, this.timeMs);
    this.#jobs.summaries.settle(this.store, this.index);
    for (const { namespace, jobId } of this.#jobs.counted) this.touchJob(namespace, jobId);
    for (const [namespace, jobId] of this.#jobs.touched.values()) updateStatus(this, namespace, jobId);
  }
}

type Rule<N extends CommandName> = (
  applying: Applying,
  payload: Extract<Command, { name: N }>["payload"],
) => Result<Outcome>;

/** The rule for each command. If one is missing, this does not compile. */
const rules: { readonly [N in CommandName]: Rule<N> } = {
  jobRegister: applyJobRegister,
  jobDeregister: applyJobDeregister,
  evaluationUpdate(applying, payload) {
    putEvaluations(applying, payload.evaluations);
    return ok({});
  },
  forcedRetry: applyForcedRetry,
  planResult: applyPlanResult,
  nodeRegister: applyNodeRegister,
  nodeStatusUpdate: applyNodeStatus,
  nodeReports: applyNodeReports,
  reap: applyReap,
  schedulerConfigure: applySchedulerConfigure,
  jobStability: applyJobStability,
  jobVersionTagging: applyVersionTagging,
  deploymentStatus: applyDeploymentStatus,
  deploymentPromotion: applyDeploymentPromotion,
  deploymentHealth: applyDeploymentHealth,
  regionFound(applying, payload) {
    applying.store.bootstrapRegion(payload.regionId);
    ensurePools(applying);
    return ok({});
  },
  periodicLaunches: applyPeriodicLaunches,
  jobDispatch: applyJobDispatch,
  jobScale: applyJobScale,
  nodeEligibility: applyNodeEligibility,
  nodeDeregister: applyNodeDeregister,
  nodeDrain: applyNodeDrain,
  drainCompletion: applyDrainCompletion,
  drainDeadline: applyDrainDeadline,
  allocationReplace: applyAllocationReplace,
  allocationMigration: applyAllocationMigration,
  nodePoolPut: applyNodePoolPut,
  nodePoolDelete: applyNodePoolDelete,
  serviceDelete: applyServiceDelete,
  namespacePut: (applying, payload) => applyNamespacePut(applying, payload.namespace),
  namespaceDelete: applyNamespaceDelete,
  evaluationsDelete: applyEvaluationsDelete,
  summariesRepair: applySummariesRepair,
  ...keyringRules,
  ...sharingRules,
  ...signInRules,
  ...timelineRules,
  ...tokenRules,
  ...admissionRules,
  ...meshRules,
  ...progressiveRules,
  ...quotaRules,
  ...variableRules,
  ...volumeRules,
  ...csiRules,
  ...autopilotRules,
  ...restoreRules,
  ...rolloutRules,
};

function updateStatus(applying: Applying, namespace: string, jobId: string): void {
  const { store, index } = applying;
  const job = store.job(namespace, jobId);
  if (!job) return;
  const status = statusOf(store, job);
  if (status === job.status) return;
  store.putJob({ ...job, status, modifyIndex: index });
  // Pass the new status on to older versions that are still pending. They were replaced before the scheduler saw them,
  // and would otherwise stay pending forever.
  for (const earlier of job.status === "pending" && job.version > 0 ? store.versionsOf(namespace, jobId) : [])
    if (earlier.status === "pending") store.putJobVersion({ ...earlier, status });
  countChild(applying, job, job.status, status);
}
