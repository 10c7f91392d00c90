import { LEASE_END_DETAIL } from "#core/leases";
import {
  type Attention,
  type ExpiringSecret,
  failureText,
  isBatchJob,
  isParent,
  isSilent,
  isSystemJob,
  type Job,
  JobTotals,
  lastTrouble,
  type Node,
  NodeTotals,
  type Outage,
  outagesOf,
  type StoredAclToken,
  type TroubledJob,
  type TroubledNode,
} from "#core/model";
import { empty } from "#core/schema";
import { isBroken, readAllocationStub, type Store } from "#core/store";
import { INSTANT_MAX_MS } from "#core/wire";
import { type RestartLoop, restartLoopOf } from "./restart-loop.ts";
import { clipped } from "./situation.ts";

/** The maximum length of each list. */
const LISTED_MAX = 100;
/** The maximum number of allocations that are examined for ending leases, because decoding their events is costly. */
const LEASE_HOLDERS_MAX = 200;
const ROWS_PER_STEP = 200;
/** A token is listed during the last quarter of its life, but at least and at most this long before it expires. */
const TOKEN_NOTICE_MS_MIN = 15 * 60_000;
const TOKEN_NOTICE_MS_MAX = 7 * 24 * 3_600_000;
const PARTS = { resources: false, taskStates: true };

type Steps<T> = Generator<undefined, T, undefined>;
type Counters<T> = { -readonly [K in keyof T]: number };

/** Says which parts of the state the caller may see. */
export interface Viewer {
  readonly seesJobsIn: (namespace: string) => boolean;
  readonly seesNodes: boolean;
  readonly seesToken: (accessorId: string) => boolean;
}

/**
 * Finds everything that may need an operator, in steps of less than a millisecond. It reads the counts that the store
 * keeps for each job and node, and visits allocations only if their job or node is in trouble. The caller must call
 * `Store.hold`, so that no slot is reused between the steps.
 */
export function* findAttention(store: Store, viewer: Viewer, nowMs: number): Steps<Attention> {
  const { jobs, totals } = yield* examineJobs(store, viewer, nowMs);
  const nodes = viewer.seesNodes ? yield* examineNodes(store) : undefined;
  const rollouts = [...store.activeDeployments]
    .flatMap((id) => store.deployments.get(id) ?? [])
    .filter(({ namespace }) => viewer.seesJobsIn(namespace))
    .sort((left, right) => right.createIndex - left.createIndex);
  const secrets = [...expiringTokens(store, viewer, nowMs), ...endingLeases(store, nodes?.troubled ?? [], viewer)];
  return {
    jobTotals: { ...totals, rollouts: rollouts.length },
    nodeTotals: nodes?.totals ?? null,
    rollouts: rollouts.slice(0, LISTED_MAX),
    jobs,
    nodes: nodes?.troubled.slice(0, LISTED_MAX) ?? [],
    secrets: secrets.sort((left, right) => left.expirationTimeMs - right.expirationTimeMs).slice(0, LISTED_MAX),
  };
}

function* examineJobs(
  store: Store,
  { seesJobsIn }: Viewer,
  nowMs: number,
): Steps<{ jobs: TroubledJob[]; totals: JobTotals }> {
  const totals: Counters<JobTotals> = { ...empty(JobTotals) };
  const troubled: TroubledJob[] = [];
  let rows = 0;
  for (const job of store.jobs.clone().values()) {
    if (++rows % ROWS_PER_STEP === 0) yield;
    if (job.stop || !seesJobsIn(job.namespace)) continue;
    const counts = countsOf(store, job);
    if (job.status !== "dead") totals.jobs++;
    totals.runningAllocations += counts.running;
    const loop = restartLoopOf(store, store.allocations.countsOf(job.namespace, job.id), nowMs);
    const trouble = troubleOf(store, job, counts, loop);
    if (trouble) troubled.push(trouble);
    if (counts.failed > 0) yield;
  }
  const rank = ({ trouble }: TroubledJob): number => (trouble === "failing" ? 0 : 1);
  const jobs: TroubledJob[] = [];
  for (const job of troubled.sort((left, right) => rank(left) - rank(right)).slice(0, LISTED_MAX)) {
    yield;
    jobs.push(withExample(store, job));
  }
  return { jobs, totals: { ...totals, troubled: troubled.length } };
}

type Counts = Readonly<Record<"running" | "starting" | "complete" | "failed" | "queued", number>>;

/** Counts the allocations that the scheduler has not stopped. */
function countsOf(store: Store, { namespace, id, taskGroups }: Job): Counts {
  const counts = { running: 0, starting: 0, complete: 0, failed: 0, queued: 0 };
  const groups = store.allocations.countsOf(namespace, id)?.groups;
  for (const { name } of taskGroups ?? []) {
    const group = groups?.get(name);
    counts.running += group?.of("run", "running") ?? 0;
    counts.starting += group?.of("run", "pending") ?? 0;
    counts.complete += group?.of("run", "complete") ?? 0;
    counts.failed += group?.of("run", "failed") ?? 0;
  }
  for (const { queued } of Object.values(store.summary(namespace, id)?.summary ?? {})) counts.queued += queued;
  return counts;
}

function troubleOf(store: Store, job: Job, counts: Counts, loop: RestartLoop | undefined): TroubledJob | undefined {
  if (isParent(job)) return undefined;
  const { namespace, id } = job;
  const broken = counts.failed > 0 ? store.allocations.ofJob(namespace, id).filter((at) => isBroken(store, at)) : [];
  const working = counts.running + (isBatchJob(job) ? counts.complete : 0);
  const wanted = isSystemJob(job)
    ? working + counts.starting + counts.queued + broken.length
    : (job.taskGroups ?? []).reduce((sum, { count }) => sum + count, 0);
  const rollout = store.latestDeployment(namespace, id);
  const isOwnRollout = rollout?.jobVersion === job.version && rollout.jobCreateIndex === job.createIndex;
  const cause = isOwnRollout && rollout.status === "failed" ? rollout.statusDescription : "";
  const isFailing = broken.length > 0 || cause !== "" || loop !== undefined;
  // The completed allocations of a batch job may have been collected, so its counts say nothing once it has ended.
  const isShort = working < wanted && (job.status !== "dead" || !isBatchJob(job));
  if (!isFailing && !isShort && counts.queued === 0) return undefined;
  const changed = [job, rollout, loop, store.summary(namespace, id), ...store.openEvaluationsOf(namespace, id)];
  const modifyIndex = changed.reduce((latest, row) => Math.max(latest, row?.modifyIndex ?? 0), 0);
  return {
    namespace,
    id,
    trouble: isFailing ? "failing" : "pending",
    working,
    wanted,
    allocId: loop?.allocId ?? "",
    cause: loop?.cause ?? cause,
    modifyIndex,
  };
}

/** Adds an example with its latest failure. A broken allocation goes before a restart loop, and that before a start. */
function withExample(store: Store, job: TroubledJob): TroubledJob {
  const { allocations } = store;
  const slots = allocations.ofJob(job.namespace, job.id);
  const isStarting = (at: number): boolean => allocations.isLiveAt(at) && allocations.clientAt(at) === "pending";
  const slot = slots.find((at) => isBroken(store, at)) ?? (job.allocId ? undefined : slots.find(isStarting));
  if (slot === undefined) return job;
  const { id, taskStates, modifyIndex } = readAllocationStub(store, slot, PARTS);
  const failure = lastTrouble(taskStates);
  const cause = failure ? clipped(failureText(failure)) : job.cause;
  return { ...job, allocId: id, cause, modifyIndex: Math.max(job.modifyIndex, modifyIndex) };
}

function* examineNodes({ nodes }: Store): Steps<{ troubled: TroubledNode[]; totals: NodeTotals }> {
  const totals: Counters<NodeTotals> = { ...empty(NodeTotals) };
  const troubled: TroubledNode[] = [];
  for (let slot = 0; slot < nodes.slotEnd; slot++) {
    if (slot % ROWS_PER_STEP === 0) yield;
    const node = nodes.at(slot);
    if (!node) continue;
    totals.nodes++;
    const trouble = nodeTroubleOf(node);
    if (trouble) troubled.push({ id: node.id, name: node.name, ...trouble });
    if (node.status !== "ready") continue;
    totals.ready++;
    totals.cpuMhz += nodes.columns.cpuMhz.get(slot);
    totals.usedCpuMhz += nodes.columns.usedCpuMhz.get(slot);
    totals.memoryMb += nodes.columns.memoryMib.get(slot);
    totals.usedMemoryMb += nodes.columns.usedMemoryMib.get(slot);
  }
  const rank = ({ trouble }: TroubledNode): number => (trouble === "draining" ? 1 : 0);
  troubled.sort((left, right) => rank(left) - rank(right) || right.sinceMs - left.sinceMs);
  return { troubled, totals: { ...totals, troubled: troubled.length } };
}

/** Rows are immutable, so the attributes of each are searched only once. */
const knownOutages = new WeakMap<Node, readonly Outage[]>();

function nodeTroubleOf(node: Node): Omit<TroubledNode, "id" | "name"> | undefined {
  const { status, statusDescription, drainStrategy } = node;
  if (isSilent(status)) {
    const reason = statusDescription || "The node has missed its heartbeats.";
    return { trouble: status, reason, sinceMs: node.statusUpdatedAt * 1000 };
  }
  const outages = knownOutages.get(node) ?? outagesOf(node);
  knownOutages.set(node, outages);
  const [outage] = outages;
  if (outage) {
    const reason = clipped(`The node cannot use ${outage.system} cluster "${outage.cluster}": ${outage.reason}`);
    return { trouble: "outage", reason, sinceMs: Math.min(outage.sinceMs || 0, INSTANT_MAX_MS) };
  }
  if (!drainStrategy) return undefined;
  return {
    trouble: "draining",
    reason: "Its allocations are moving to other nodes.",
    sinceMs: drainStrategy.startedAtMs,
  };
}

function expiringTokens({ tokens }: Store, { seesToken }: Viewer, nowMs: number): ExpiringSecret[] {
  const found: ExpiringSecret[] = [];
  for (const token of tokens.expiredAt(nowMs + TOKEN_NOTICE_MS_MAX)) {
    const { accessorId: id, name, expirationTimeMs } = token;
    if (!isExpiring(token, nowMs) || !seesToken(id)) continue;
    if (found.push({ kind: "token", id, name, namespace: "", expirationTimeMs }) === LISTED_MAX) break;
  }
  return found;
}

function isExpiring({ createTimeMs, expirationTimeMs }: StoredAclToken, nowMs: number): boolean {
  const leftMs = expirationTimeMs - nowMs;
  return leftMs > 0 && leftMs <= Math.max(TOKEN_NOTICE_MS_MIN, (expirationTimeMs - createTimeMs) / 4);
}

/** Nodes renew leases by themselves, so a lease can run out only on a node that has an outage. */
function endingLeases(store: Store, troubled: readonly TroubledNode[], { seesJobsIn }: Viewer): ExpiringSecret[] {
  const { allocations, nodes } = store;
  const holders: number[] = [];
  const usesVault = (slot: number): boolean =>
    allocations.isLiveAt(slot) &&
    seesJobsIn(allocations.jobAt(slot).namespace) &&
    (allocations.versionAt(slot).group.tasks ?? []).some(({ vault }) => vault !== null);
  for (const { id, trouble } of troubled.slice(0, LISTED_MAX))
    if (trouble === "outage") holders.push(...allocations.ofNode(nodes.slotOf(id)).filter(usesVault));
  return holders.slice(0, LEASE_HOLDERS_MAX).flatMap((slot) => {
    const { id, name, namespace, taskStates } = readAllocationStub(store, slot, PARTS);
    const ends = Object.values(taskStates ?? {})
      .filter(({ state }) => state !== "dead")
      .map(({ events }) => Number(events?.flatMap(({ details }) => details?.[LEASE_END_DETAIL] ?? []).at(-1)));
    const expirationTimeMs = Math.floor(Math.min(...ends.filter((endMs) => endMs > 0)));
    return expirationTimeMs <= INSTANT_MAX_MS ? { kind: "lease", id, name, namespace, expirationTimeMs } : [];
  });
}
