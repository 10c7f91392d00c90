import { type Clock, type Random, uuidFrom } from "#core/base";
import { type Evaluation, newEvaluation } from "#core/model";
import { isStopping, type Store } from "#core/store";

/**
 * The kind of change to a node. If the node has merely reconnected (`returned`), most of its allocations keep running,
 * and their jobs need no evaluation.
 */
export type NodeChange = "changed" | "returned";

/**
 * Creates an evaluation for each job that a change to the node may affect: the jobs with live or stopping allocations
 * on it, and all system jobs.
 */
export function nodeEvaluations(
  store: Store,
  nodeId: string,
  { clock, random }: { readonly clock: Clock; readonly random: Random },
  change: NodeChange = "changed",
): Evaluation[] {
  const { allocations, nodes } = store;
  const slots = allocations.ofNode(nodes.slotOf(nodeId));
  const live = slots.filter((slot) => allocations.isLiveAt(slot));
  const concerned = change === "changed" ? live : live.filter((slot) => !simplyContinues(store, slot));
  const running = concerned.map((slot) => store.job(allocations.jobAt(slot).namespace, allocations.jobAt(slot).id));
  // The job of a stopping allocation may have been purged, and the allocation must still be marked as lost.
  const stopping = (change === "changed" ? slots.filter((slot) => isStopping(store, slot)) : [])
    .map((slot) => allocations.jobAt(slot))
    .map((job) => store.job(job.namespace, job.id) ?? job);
  const jobs = new Set([...running, ...stopping, ...store.openSystemJobs()].filter((job) => job !== undefined));
  const nowMs = clock.nowMs();
  return [...jobs].map((job) =>
    newEvaluation(job, "node-update", { id: uuidFrom(random), nowMs }, { nodeId, jobModifyIndex: job.jobModifyIndex }),
  );
}

/**
 * Whether an allocation on a reconnected node needs no decision, because it is running and has not been replaced. The
 * result is false while its job has an open evaluation, because that may be about to place a replacement.
 */
function simplyContinues({ allocations }: Store, slot: number): boolean {
  const { namespace, id } = allocations.jobAt(slot);
  const isOpen = (allocations.countsOf(namespace, id)?.openEvaluations ?? 0) > 0;
  return allocations.clientAt(slot) === "running" && allocations.columns.isReplaced.get(slot) === 0 && !isOpen;
}
