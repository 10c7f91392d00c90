import { err, ok, type Result } from "#core/base";
import { DesiredTransition, type DrainSpec, type DrainStrategy, type Node } from "#core/model";
import { empty } from "#core/schema";
import { isBroken, type Store } from "#core/store";
import { slotsOf } from "./apply-allocations.ts";
import { putEvaluation } from "./apply-evaluations.ts";
import { event, putNodeEvaluations, unknownNode, withEvent } from "./apply-nodes.ts";
import type { AllocationReplace } from "./maintenance-commands.ts";
import type { AllocationMigration, DrainCompletion, DrainDeadline, NodeDrain } from "./node-commands.ts";
import type { Applying, Outcome } from "./outcome.ts";

const YEAR_MS = 365 * 86_400_000;
/** The maximum deadline of a drain. A much longer one would give a date that cannot be encoded. */
const DEADLINE_MS_MAX = 100 * YEAR_MS;

export function applyNodeDrain(applying: Applying, drain: NodeDrain): Result<Outcome> {
  const node = applying.store.nodes.get(drain.nodeId);
  if (!node) return unknownNode();
  if ((drain.spec?.deadlineNs ?? 0) / 1e6 > DEADLINE_MS_MAX)
    return err("invalid", "the deadline of the drain is more than 100 years away", {
      field: "DrainSpec.Deadline",
      hint: "0 stands for no deadline",
    });
  if (drain.spec) begin(applying, node, drain, drain.spec);
  else cancel(applying, node, drain);
  putNodeEvaluations(applying, drain);
  return ok({});
}

function begin({ store, index, timeMs }: Applying, node: Node, { meta, accessorId }: NodeDrain, spec: DrainSpec): void {
  const startedAtMs = node.drainStrategy?.startedAtMs ?? timeMs;
  const forceDeadlineMs = spec.deadlineNs > 0 ? timeMs + Math.floor(spec.deadlineNs / 1e6) : 0;
  const drainStrategy: DrainStrategy = { ...spec, startedAtMs, forceDeadlineMs };
  store.putNode({
    ...node,
    drainStrategy,
    schedulingEligibility: "ineligible",
    lastDrain: { startedAtMs, updatedAtMs: timeMs, status: "draining", accessorId, meta },
    events: withEvent(node.events, event("Node drain strategy set", timeMs, index, "Drain")),
    modifyIndex: index,
  });
}

/** Cancels a drain. Allocations that are marked for migration but have not been stopped yet stay on the node. */
function cancel({ store, index, timeMs }: Applying, node: Node, { meta, markEligible, accessorId }: NodeDrain): void {
  if (node.drainStrategy) keepAllocations(store, node.id);
  const { lastDrain } = node;
  const canceled = node.drainStrategy &&
    lastDrain && { ...lastDrain, updatedAtMs: timeMs, status: "canceled", accessorId, meta: meta ?? lastDrain.meta };
  store.putNode({
    ...node,
    drainStrategy: null,
    schedulingEligibility: markEligible ? "eligible" : node.schedulingEligibility,
    lastDrain: canceled ?? lastDrain,
    events: withEvent(node.events, event("Node drain strategy unset", timeMs, index, "Drain")),
    modifyIndex: index,
  });
}

function keepAllocations(store: Store, nodeId: string): void {
  const { allocations, nodes } = store;
  for (const slot of allocations.ofNode(nodes.slotOf(nodeId)))
    if (allocations.isLiveAt(slot) && store.controlAt(slot).desiredTransition?.migrate)
      setTransition(store, slot, { migrate: null });
}

export function applyDrainCompletion(applying: Applying, { nodeId, startedAtMs }: DrainCompletion): Result<Outcome> {
  const { store, index, timeMs } = applying;
  const node = store.nodes.get(nodeId);
  if (node?.drainStrategy?.startedAtMs !== startedAtMs) return ok({});
  store.putNode({
    ...node,
    drainStrategy: null,
    lastDrain: node.lastDrain && { ...node.lastDrain, updatedAtMs: timeMs, status: "complete" },
    events: withEvent(node.events, event("Node drain complete", timeMs, index, "Drain")),
    modifyIndex: index,
  });
  return ok({});
}

export function applyAllocationMigration(applying: Applying, migration: AllocationMigration): Result<Outcome> {
  const { store } = applying;
  for (const slot of slotsOf(store, migration.ids)) {
    const node = store.nodes.at(store.allocations.columns.node.get(slot));
    if (node?.drainStrategy && store.allocations.isLiveAt(slot)) setTransition(store, slot, { migrate: true });
  }
  for (const evaluation of migration.evaluations ?? []) putEvaluation(applying, evaluation);
  return ok({});
}

export function applyAllocationReplace(
  applying: Applying,
  { id, noShutdownDelay, reschedule, evaluation }: AllocationReplace,
): Result<Outcome> {
  const { store } = applying;
  const slot = store.allocations.slotOf(id);
  if (slot === undefined) return err("not_found", "allocation not found");
  if (store.allocations.isLiveAt(slot)) setTransition(store, slot, { migrate: true, reschedule, noShutdownDelay });
  else if (reschedule && isBroken(store, slot)) setTransition(store, slot, { forceReschedule: true });
  putEvaluation(applying, evaluation);
  return ok({});
}

function setTransition(store: Store, slot: number, change: Partial<DesiredTransition>): void {
  const { allocations } = store;
  const before = store.controlAt(slot).desiredTransition ?? empty(DesiredTransition);
  store.changeAllocationControl(slot, { desiredTransition: { ...before, ...change } });
  const [desired, client] = [allocations.desiredAt(slot), allocations.clientAt(slot)];
  const timeMs = allocations.columns.modifyTimeMs.get(slot);
  store.setAllocationStatuses(slot, "desired", { desired, client, timeMs });
}

export function applyDrainDeadline(
  { store, index }: Applying,
  { nodeId, fromMs, toMs }: DrainDeadline,
): Result<Outcome> {
  const node = store.nodes.get(nodeId);
  if (node?.drainStrategy?.forceDeadlineMs === fromMs)
    store.putNode({ ...node, drainStrategy: { ...node.drainStrategy, forceDeadlineMs: toMs }, modifyIndex: index });
  return ok({});
}
