import { type Clock, type Random, uuidFrom } from "#core/base";
import { type Evaluation, newEvaluation } from "#core/model";
import type { Store } from "#core/store";

/**
 * The kind of change to a node. When it has only come back, most of its allocations simply continue, and their jobs
 * need no evaluation.
 */
export type NodeChange = "changed" | "returned";

/** Creates an evaluation for each job that the change of a node may concern: those with live allocations there, and system jobs. */
export function nodeEvaluations(
  store: Store,
  nodeId: string,
  { clock, random }: { readonly clock: Clock; readonly random: Random },
  change: NodeChange = "changed",
): Evaluation[] {
  const { allocations, nodes } = store;
  const live = allocations.ofNode(nodes.slotOf(nodeId)).filter((slot) => allocations.isLiveAt(slot));
  const concerned = change === "changed" ? live : live.filter((slot) => !simplyContinues(store, slot));
  const running = concerned.map((slot) => store.job(allocations.jobAt(slot).namespace, allocations.jobAt(slot).id));
  const jobs = new Set([...running, ...store.systemJobs()].filter((job) => job !== undefined));
  const nowMs = clock.nowMs();
  return [...jobs].map((job) =>
    newEvaluation(job, "node-update", { id: uuidFrom(random), nowMs }, { nodeId, jobModifyIndex: job.jobModifyIndex }),
  );
}

/**
 * Whether nothing has to be decided about an allocation on a node that is back: it runs, and no other has taken its place. While
 * an evaluation of the job is open, a replacement may be on its way.
 */
function simplyContinues({ allocations }: Store, slot: number): boolean {
  const { namespace, id } = allocations.jobAt(slot);
  const isOpen = (allocations.countsOf(namespace, id)?.openEvaluations ?? 0) > 0;
  return allocations.clientAt(slot) === "running" && allocations.columns.isReplaced.get(slot) === 0 && !isOpen;
}
