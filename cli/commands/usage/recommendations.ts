import { ok, type Result } from "#core/base";
import { AllocListStub, AllocResourceUsage } from "#core/model";
import { columns } from "#cli/render";
import {
  type Command,
  type Context,
  fail,
  failUsage,
  hint,
  jsonAndTemplateFlags,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";
import { visitRows } from "./pages.ts";

/** The maximum number of allocations of each group that are measured. */
const SAMPLES_MAX = 5;
const HEADROOM = 1.5;
const STEP_MIB = 16;
const MIB = 1024 * 1024;

export const command: Command = {
  path: ["recommendation", "list"],
  summary: "Compare the memory of tasks with what they use",
  usage: "[options]",
  help: `Measures up to ${SAMPLES_MAX} running allocations of each group, and lists the tasks that use less than half of their memory, or
more than 90% of it. It suggests ${HEADROOM} times the highest use. This is one measurement, so take it under typical load.
Nothing is stored or changed; edit the job to follow a suggestion.`,
  usesApi: true,
  flags: [
    { name: "job", type: "text", value: "job", help: "Measures only the job with this id." },
    ...jsonAndTemplateFlags,
  ],
  run,
};

interface Recommendation {
  readonly Namespace: string;
  readonly JobID: string;
  readonly Group: string;
  readonly Task: string;
  readonly CurrentMB: number;
  readonly UsedMB: number;
  readonly SuggestedMB: number;
}

async function run(context: Context): Promise<number> {
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  const groups = await samplesByGroup(context);
  if (!groups.ok) return fail(context, "Error listing recommendations: ", groups.failure);
  const found: Recommendation[] = [];
  for (const samples of groups.value)
    if (!context.signal.aborted) found.push(...(await measure(context, samples)).filter(isWorthAChange));
  if (wantsFormatted(context)) return showFormatted(context, JSON.stringify(found));
  const rows = found.map((row) => [
    row.Namespace,
    row.JobID,
    row.Group,
    row.Task,
    ...[row.CurrentMB, row.UsedMB, row.SuggestedMB].map((size) => `${size} MiB`),
  ]);
  const header = ["Namespace", "Job", "Group", "Task", "Memory", "Used", "Suggested"];
  context.io.out(rows.length === 0 ? "No recommendations found\n" : `${columns([header, ...rows])}\n`);
  if (rows.length > 0) hint(context, "these figures are from one measurement; check them under peak load");
  return 0;
}

function isWorthAChange({ CurrentMB, UsedMB, SuggestedMB }: Recommendation): boolean {
  return UsedMB > CurrentMB * 0.9 || (UsedMB < CurrentMB / 2 && SuggestedMB < CurrentMB);
}

async function samplesByGroup(context: Context): Promise<Result<Iterable<AllocListStub[]>>> {
  const job = context.flags.text("job");
  const filter = `ClientStatus == "running"${job === undefined ? "" : ` and JobID == ${JSON.stringify(job)}`}`;
  const groups = new Map<string, AllocListStub[]>();
  const query = { filter, resources: true, task_states: false, reverse: true };
  const listed = await visitRows(context, "allocations.list", AllocListStub, query, (alloc) => {
    const key = JSON.stringify([alloc.namespace, alloc.jobId, alloc.taskGroup]);
    const samples = groups.get(key) ?? [];
    if (samples.length < SAMPLES_MAX) groups.set(key, [...samples, alloc]);
  });
  return listed.ok ? ok(groups.values()) : listed;
}

/**
 * Measures the allocations of one group, which must be ordered newest first. A task that no node has measured gets no
 * recommendation.
 */
async function measure(context: Context, samples: readonly AllocListStub[]): Promise<Recommendation[]> {
  const [newest] = samples;
  if (!newest) return [];
  const usages = await Promise.all(samples.map((alloc) => usageOf(context, alloc)));
  return Object.entries(newest.allocatedResources?.tasks ?? {}).flatMap(([Task, { memory }]) => {
    const stats = usages.map((usage) => usage.get(Task)?.resourceUsage?.memoryStats);
    const UsedMB = Math.ceil(Math.max(...stats.map((each) => each?.rss || each?.usage || 0)) / MIB);
    const SuggestedMB = Math.ceil((UsedMB * HEADROOM) / STEP_MIB) * STEP_MIB;
    const { namespace: Namespace, jobId: JobID, taskGroup: Group } = newest;
    return UsedMB === 0 ? [] : [{ Namespace, JobID, Group, Task, CurrentMB: memory.memoryMb, UsedMB, SuggestedMB }];
  });
}

async function usageOf({ api, io }: Context, { id, namespace }: AllocListStub) {
  const usage = await api.read("allocation.stats", AllocResourceUsage, { params: { id }, query: { namespace } });
  if (!usage.ok) io.err(`Couldn't measure allocation ${id}: ${usage.failure.message}\n`);
  return new Map(Object.entries((usage.ok && usage.value.tasks) || {}));
}
