import { type Random, slicesOf, slicesWithin, UUID_BYTES, uuidBytesFrom, uuidFrom } from "#core/base";
import { PlanResult, type StopBatch } from "#core/fsm";
import { type Evaluation, type Job, newEvaluation } from "#core/model";
import type { Decision, GroupPlacements, Stop } from "#core/scheduler";
import { empty } from "#core/schema";
import { type PlacementBatch, type Store, writePlacementRow } from "#core/store";
import { ByteWriter } from "#core/wire";

/**
 * The maximum number of stops or placements in one log entry. An entry is applied without a pause, so this limit
 * determines how long the event loop is blocked: one to three milliseconds.
 */
const CHANGES_PER_ENTRY = 250;
/** An entry takes no further placement once it has this size. Each placement repeats the network of its group. */
const PLACEMENT_BYTES_MAX = 256 * 1024;

export interface PlanParts {
  readonly evaluation: Evaluation;
  readonly decision: Decision;
  /** The placements that passed the plan check. */
  readonly accepted: readonly GroupPlacements[];
}

/**
 * Divides a plan into log entries, to be written in this order. The stops come first, because they make room. A new
 * deployment is part of the first entry, because it must exist before later entries update its counts. Each entry is
 * encoded only when it is asked for, so that a large plan does not block the event loop.
 */
export function* planEntries(store: Store, parts: PlanParts, random: Random): Generator<PlanResult> {
  let { deployment } = parts.decision;
  for (const entry of entriesOf(store, parts, random)) {
    yield deployment ? { ...entry, deployment } : entry;
    deployment = null;
  }
  if (deployment) yield { ...commonPart(parts), deployment };
}

function commonPart({ evaluation, decision: { job, deploymentId } }: PlanParts): PlanResult {
  return empty(PlanResult, {
    evalId: evaluation.id,
    namespace: evaluation.namespace,
    jobId: evaluation.jobId,
    jobVersion: job?.version ?? 0,
    jobCreateIndex: job?.createIndex ?? 0,
    deploymentId,
  });
}

function* entriesOf(store: Store, parts: PlanParts, random: Random): Generator<PlanResult> {
  const { stopped, moved, absent, resumed, postponed } = parts.decision;
  const common = commonPart(parts);
  for (const stops of slicesOf(stopped, CHANGES_PER_ENTRY)) yield { ...common, stopped: stopBatches(store, stops) };
  for (const slots of slicesOf(absent, CHANGES_PER_ENTRY)) yield { ...common, absent: idsOf(store, slots) };
  for (const slots of slicesOf(resumed, CHANGES_PER_ENTRY)) yield { ...common, resumed: idsOf(store, slots) };
  for (const slots of slicesOf(moved, CHANGES_PER_ENTRY)) yield { ...common, moved: idsOf(store, slots) };
  for (const group of parts.accepted) {
    for (const placements of slicesWithin(group.placements, changesFor, CHANGES_PER_ENTRY))
      yield* placingEntries(store, { ...common, ...versionOf(group) }, { ...group, placements }, random);
  }
  const postponedPairs = postponed.flatMap(({ evalId, slots }) => slots.map((slot) => ({ evalId, slot })));
  for (const pairs of slicesOf(postponedPairs, CHANGES_PER_ENTRY))
    yield { ...common, postponed: postponements(store, pairs) };
  // Changes to the deployment's targets come last. If a target were lowered first, allocations that this plan is about
  // to stop could seem to complete the deployment.
  for (const targets of slicesOf(parts.decision.targets ?? [], CHANGES_PER_ENTRY)) yield { ...common, targets };
}

function* placingEntries(
  store: Store,
  common: PlanResult,
  group: GroupPlacements,
  random: Random,
): Generator<PlanResult> {
  const placements = [...group.placements];
  while (placements.length > 0) {
    const batch = batchOf(store, { ...group, placements }, random);
    const preempted = preemptedEvaluations(store, placements.splice(0, batch.count), random);
    yield { ...common, placed: [batch], preempted };
  }
}

/**
 * Returns the number of rows that a placement changes. Each preempted allocation counts twice, because its job may also
 * get an evaluation. Device instances count too, because their ids could otherwise make an entry too large.
 */
function changesFor({ preempted, usage }: GroupPlacements["placements"][number]): number {
  return 1 + 2 * (preempted?.length ?? 0) + Math.floor((usage.devices?.length ?? 0) / 2);
}

/**
 * Returns the fields to override for placements that use an earlier version of the job. Such placements do not belong
 * to the deployment of the new version, unless they are its baseline.
 */
function versionOf({ job, isCanary }: GroupPlacements): Partial<PlanResult> {
  return job
    ? { jobVersion: job.version, jobCreateIndex: job.createIndex, ...(!isCanary && { deploymentId: "" }) }
    : {};
}

/** Creates an evaluation for each job that loses allocations to these placements. */
function preemptedEvaluations(
  store: Store,
  placements: GroupPlacements["placements"],
  random: Random,
): PlanResult["preempted"] {
  const jobs = new Set<Job | undefined>();
  for (const { preempted } of placements) {
    for (const slot of preempted ?? []) {
      const { namespace, id } = store.allocations.jobAt(slot);
      jobs.add(store.job(namespace, id));
    }
  }
  const known = [...jobs].filter((job) => job !== undefined);
  if (known.length === 0) return null;
  return known.map((job) => newEvaluation(job, "preemption", { id: uuidFrom(random), nowMs: 0 }));
}

/** Combines the stops that have the same reason into one batch. */
function stopBatches(store: Store, stops: readonly Stop[]): StopBatch[] {
  const batches = new Map<string, Stop[]>();
  for (const stop of stops) {
    const key = `${stop.clientStatus ?? ""} ${stop.desiredStatus ?? "stop"} ${stop.description}`;
    const known = batches.get(key);
    if (known) known.push(stop);
    else batches.set(key, [stop]);
  }
  return [...batches.values()].map((batch) => ({
    ids: idsOf(
      store,
      batch.map(({ slot }) => slot),
    ),
    desiredStatus: batch[0]?.desiredStatus ?? "stop",
    desiredDescription: batch[0]?.description ?? "",
    clientStatus: batch[0]?.clientStatus ?? null,
    followupEvalId: "",
  }));
}

/** Combines the allocations that the same evaluation will replace. */
function postponements(
  store: Store,
  pairs: readonly { readonly evalId: string; readonly slot: number }[],
): PlanResult["postponed"] {
  const byEvaluation = new Map<string, number[]>(pairs.map(({ evalId }) => [evalId, []]));
  for (const { evalId, slot } of pairs) byEvaluation.get(evalId)?.push(slot);
  return [...byEvaluation].map(([evalId, slots]) => ({ evalId, ids: idsOf(store, slots) }));
}

function idsOf(store: Store, slots: readonly number[]): Uint8Array {
  return store.allocations.ids.bytesOf(slots);
}

/**
 * Encodes as many placements of one group as fit into an entry, and gives the new allocations their ids. The batch lists
 * each node once, and the rows refer to the nodes by position.
 */
function batchOf(
  store: Store,
  { group, isCanary, metric, placements }: GroupPlacements,
  random: Random,
): PlacementBatch {
  const positions = new Map<number, number>();
  const positionOf = (node: number): number => {
    const known = positions.get(node);
    if (known !== undefined) return known;
    positions.set(node, positions.size);
    return positions.size - 1;
  };
  const writer = new ByteWriter();
  const ids = uuidBytesFrom(random, placements.length);
  let count = 0;
  for (const placed of placements) {
    writePlacementRow(writer, ids.subarray(count * UUID_BYTES, (count + 1) * UUID_BYTES), placed, positionOf);
    count++;
    if (writer.length >= PLACEMENT_BYTES_MAX) break;
  }
  const nodes = store.nodes.idBytesOf([...positions.keys()]);
  return {
    group: group.name,
    metric,
    nodes,
    count,
    rows: writer.finish(),
    isCanary: isCanary ?? false,
  };
}
