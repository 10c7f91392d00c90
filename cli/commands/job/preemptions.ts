import type { AllocListStub, PlanAnnotations } from "#core/model";
import { columns } from "#cli/render";

/** The maximum number of evicted allocations that are listed one by one. Beyond it, only a count per job is shown. */
const LISTED_MAX = 10;

/** Describes the allocations that a job would evict to get room. Returns an empty string if there are none. */
export function preemptionsText({ preemptedAllocs, desiredTgUpdates }: PlanAnnotations): string {
  const known = preemptedAllocs ?? [];
  const table = known.length <= LISTED_MAX ? allocationRows(known) : jobRows(known);
  const total = Object.values(desiredTgUpdates ?? {}).reduce((sum, { preemptions }) => sum + preemptions, 0);
  if (known.length === 0) return total === 0 ? "" : `\nPreemptions: ${total} in namespaces that you may not read\n`;
  const others = total > known.length ? `\nand ${total - known.length} other allocations` : "";
  return `\nPreemptions:\n\n${columns(table)}${others}\n`;
}

function allocationRows(allocations: readonly AllocListStub[]): string[][] {
  return [
    ["Alloc ID", "Job ID", "Task Group"],
    ...allocations.map(({ id, jobId, taskGroup }) => [id, jobId, taskGroup]),
  ];
}

/** Returns a table with one row per job. The jobs that would lose the most allocations come first. */
function jobRows(allocations: readonly AllocListStub[]): string[][] {
  const jobs = new Map<string, { readonly names: readonly string[]; count: number }>();
  for (const { jobId, namespace, jobType } of allocations) {
    const names = [jobId, namespace, jobType];
    const job = jobs.get(names.join("\0")) ?? { names, count: 0 };
    job.count++;
    jobs.set(names.join("\0"), job);
  }
  const rows = [...jobs.values()].toSorted((one, other) => other.count - one.count);
  return [
    ["Job ID", "Namespace", "Job Type", "Preemptions"],
    ...rows.map(({ names, count }) => [...names, String(count)]),
  ];
}
