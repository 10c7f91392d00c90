import { type Allocation, type AllocListStub, countedRescheduleEvents, type Evaluation } from "#core/model";
import { columns } from "./columns.ts";
import { idShower } from "./ids.ts";
import { ago } from "./times.ts";

/** Lists the groups with failed allocations that will be replaced later, and when that happens next. */
export function futureReschedules(
  allocs: readonly AllocListStub[],
  evaluations: readonly Evaluation[],
  verbose: boolean,
  nowMs: number,
): string | undefined {
  const pending = new Map(evaluations.filter(({ status }) => status === "pending").map((each) => [each.id, each]));
  const next = new Map<string, Evaluation>();
  for (const { taskGroup, followupEvalId, nextAllocation, desiredStatus, clientStatus } of allocs) {
    // A stopped allocation is not replaced unless it was lost, even if its follow-up evaluation is still pending. The
    // canaries of a failed rollout are an example.
    if (desiredStatus === "stop" && clientStatus !== "lost") continue;
    const evaluation = nextAllocation === "" ? pending.get(followupEvalId) : undefined;
    if (evaluation && evaluation.waitUntilMs < (next.get(taskGroup)?.waitUntilMs ?? Infinity))
      next.set(taskGroup, evaluation);
  }
  if (next.size === 0) return undefined;
  const groups = [...next].sort(([left], [right]) => (left < right ? -1 : 1));
  const show = idShower(verbose);
  const rows = groups.map(([group, { id, waitUntilMs }]) => [group, show(id), ago(waitUntilMs, nowMs)]);
  return columns([["Task Group", "Eval ID", "Eval Time"], ...rows]);
}

/**
 * Returns the rows of `alloc status` for a failed allocation: the reschedule attempts used so far, if they are limited,
 * and the time of the next one.
 */
export function rescheduleState(
  alloc: Allocation,
  followUp: Evaluation | undefined,
  nowMs: number,
): (readonly [string, string])[] {
  if (alloc.clientStatus !== "failed" || alloc.nextAllocation !== "") return [];
  const policy = alloc.job?.taskGroups?.find(({ name }) => name === alloc.taskGroup)?.reschedulePolicy;
  const pairs: (readonly [string, string])[] = [];
  if (policy && !policy.unlimited && policy.attempts > 0) {
    const made = countedRescheduleEvents(policy, alloc.rescheduleTracker?.events ?? [], alloc.modifyTimeMs).length;
    pairs.push(["Reschedule Attempts", `${made}/${policy.attempts}`]);
  }
  if (followUp?.status === "pending") pairs.push(["Reschedule Eligibility", ago(followUp.waitUntilMs, nowMs)]);
  return pairs;
}
