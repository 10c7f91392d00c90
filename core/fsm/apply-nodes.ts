import { err, isUuid, ok, Prng, type Result, uuidFrom } from "#core/base";
import { isSilent, newEvaluation, type Node, type NodeEvent } from "#core/model";
import { putEvaluation } from "./apply-evaluations.ts";
import { ensurePools } from "./apply-pools.ts";
import { removeNode, settleVolumesOf } from "./apply-volumes.ts";
import type { NodeRegister, NodeStatusUpdate } from "./commands.ts";
import type { NodeDeregister, NodeEligibilityChange } from "./node-commands.ts";
import type { Applying, Outcome } from "./outcome.ts";

const EVENTS_MAX = 10;

export function applyNodeRegister(applying: Applying, { node, evaluations }: NodeRegister): Result<Outcome> {
  const { store, index, timeMs } = applying;
  if (!isUuid(node.id)) return err("bad_request", `node id ${JSON.stringify(node.id)} is not a UUID`, { field: "ID" });
  const known = store.nodes.get(node.id);
  // Nomad's API gives the first event of a node no index.
  const registered = known ? event("Node re-registered", timeMs, index) : event("Node registered", timeMs, 0);
  store.putNode({
    ...node,
    events: known && known.status !== "down" ? known.events : withEvent(known?.events ?? [], registered),
    drainStrategy: known?.drainStrategy ?? null,
    schedulingEligibility: known?.schedulingEligibility ?? node.schedulingEligibility,
    identitySigningKeyId: known?.identitySigningKeyId ?? store.rootKeys.active?.keyId ?? "",
    lastDrain: known?.lastDrain ?? null,
    lastMissedHeartbeatIndex: known?.lastMissedHeartbeatIndex ?? 0,
    lastAllocUpdateIndex: known?.lastAllocUpdateIndex ?? 0,
    statusUpdatedAt: Math.floor(timeMs / 1000),
    createIndex: known?.createIndex ?? index,
    modifyIndex: index,
  });
  ensurePools(applying, node.nodePool);
  settleVolumesOf(applying, node.id);
  for (const evaluation of evaluations ?? []) putEvaluation(applying, evaluation);
  return ok({});
}

export function applyNodeStatus(applying: Applying, update: NodeStatusUpdate): Result<Outcome> {
  const { store, index, timeMs } = applying;
  const node = store.nodes.get(update.nodeId);
  if (!node) return err("not_found", "node not found");
  const missed = isSilent(update.status);
  const next: Node = {
    ...node,
    status: update.status,
    statusUpdatedAt: Math.floor(timeMs / 1000),
    events: update.event
      ? withEvent(node.events, { ...update.event, timestampMs: timeMs, createIndex: index })
      : node.events,
    lastMissedHeartbeatIndex: missed ? index : update.status === "ready" ? 0 : node.lastMissedHeartbeatIndex,
    modifyIndex: index,
  };
  store.putNode(next);
  settleVolumesOf(applying, node.id);
  putNodeEvaluations(applying, update);
  return ok({});
}

type EvaluatedChange = Pick<NodeStatusUpdate, "nodeId" | "evaluations" | "evaluatedIndex">;

export function putNodeEvaluations(applying: Applying, change: EvaluatedChange): void {
  for (const evaluation of change.evaluations ?? []) putEvaluation(applying, evaluation);
  if (change.evaluatedIndex > 0) evaluateOverlooked(applying, change);
}

/**
 * Creates the evaluations that the leader missed: those for allocations and system jobs that were written after
 * `evaluatedIndex`, when the leader had already chosen the evaluations for this node.
 */
function evaluateOverlooked(applying: Applying, { nodeId, evaluatedIndex }: EvaluatedChange): void {
  const { store, index, timeMs: nowMs } = applying;
  const { allocations, nodes } = store;
  const placed = allocations
    .ofNode(nodes.slotOf(nodeId))
    .filter((slot) => allocations.columns.createIndex.get(slot) > evaluatedIndex)
    .flatMap((slot) => store.job(allocations.jobAt(slot).namespace, allocations.jobAt(slot).id) ?? []);
  const registered = store.systemJobs().filter((job) => job.jobModifyIndex > evaluatedIndex);
  // Seeding with the index gives the same ids on all servers, and different ids for every entry.
  const random = new Prng(~index);
  for (const job of new Set([...placed, ...registered])) {
    const known = { nodeId, jobModifyIndex: job.jobModifyIndex };
    putEvaluation(applying, newEvaluation(job, "node-update", { id: uuidFrom(random), nowMs }, known));
  }
}

export function applyNodeEligibility(applying: Applying, change: NodeEligibilityChange): Result<Outcome> {
  const { store, index, timeMs } = applying;
  const node = store.nodes.get(change.nodeId);
  if (!node) return unknownNode();
  if (node.drainStrategy && change.eligibility === "eligible")
    return err("invalid", "can not make a node eligible while it is draining", {
      hint: "end the drain first: `drover node drain -disable NODE` also makes the node eligible",
    });
  store.putNode({
    ...node,
    schedulingEligibility: change.eligibility,
    events: withEvent(node.events, event(`Node marked as ${change.eligibility} for scheduling`, timeMs, index)),
    modifyIndex: index,
  });
  putNodeEvaluations(applying, change);
  return ok({});
}

export function applyNodeDeregister(applying: Applying, change: NodeDeregister): Result<Outcome> {
  if (!applying.store.nodes.get(change.nodeId)) return unknownNode();
  putNodeEvaluations(applying, change);
  removeNode(applying, change.nodeId);
  return ok({});
}

export function unknownNode(): Result<never> {
  return err("invalid", "node not found", { hint: "`drover node status` lists the nodes of the region" });
}

export function event(
  message: string,
  timestampMs: number,
  createIndex: number,
  subsystem: "Cluster" | "Drain" = "Cluster",
): NodeEvent {
  return { message, subsystem, details: null, timestampMs, createIndex };
}

export function withEvent(events: Node["events"], next: NodeEvent): readonly NodeEvent[] {
  return [...(events ?? []), next].slice(-EVENTS_MAX);
}
