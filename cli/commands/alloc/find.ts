import { err, ok, product, type Result, shortId } from "#core/base";
import { Allocation, AllocListStub, type KeptAllocation } from "#core/model";
import { findJobToChange } from "#cli/commands/job";
import { allocationTable, canBeginId, searchablePrefix } from "#cli/render";
import { type Context, type Flag, hintAtOtherRegions } from "#cli/shell";

/** Finds the only allocation whose id begins with the given prefix. */
export async function findAllocation(context: Context, wanted: string): Promise<Result<Allocation>> {
  if (context.program !== product.compatibleName && !canBeginId(wanted)) return notFound(wanted);
  const query = { prefix: searchablePrefix(wanted), namespace: context.namespace || "*" };
  const found = await context.api.list("allocations.list", AllocListStub, { query });
  if (!found.ok)
    return { ok: false, failure: { ...found.failure, message: `Error querying allocation: ${found.failure.message}` } };
  const isWanted = (alloc: AllocListStub): boolean => alloc.id.startsWith(wanted);
  const matching = found.value.filter(isWanted);
  if (matching.length === 0)
    return notFound(wanted, await hintAtOtherRegions(context, "allocations.list", AllocListStub, query, isWanted));
  if (matching.length > 1)
    return err(
      "invalid",
      `Prefix matched multiple allocations\n\n${allocationTable(matching, false, context.nowMs())}`,
    );
  const { id, namespace } = matching[0] as AllocListStub;
  const read = await context.api.read("allocation.read", Allocation, { params: { id }, query: { namespace } });
  return read.ok
    ? read
    : { ok: false, failure: { ...read.failure, message: `Error querying allocation: ${read.failure.message}` } };
}

function notFound(wanted: string, hint?: string): Result<never> {
  const message = `No allocation(s) with prefix or id ${JSON.stringify(wanted)} found`;
  return err("not_found", message, { hint: hint ?? `\`drover job allocs ${wanted}\` lists the allocations of a job` });
}

export function isTooShort(wanted: string): boolean {
  return wanted.length < 2;
}

/** The options that make `chooseAllocation` treat the argument as a job, and pick one of its allocations. */
export const byJobFlags: readonly Flag[] = [
  { name: "group", type: "text", value: "name", help: "With -job: chooses an allocation of this group." },
  { name: "job", type: "bool", help: "The argument is a job. One of its allocations is chosen." },
];

export function missingArgument({ flags }: Context): string {
  return flags.bool("job") ? "A job ID is required" : "An allocation ID is required";
}

/**
 * Finds the allocation that the argument of a command refers to. With `-job`, the argument names a job. Commands that
 * only read pass `findJob`, which accepts any unique prefix.
 */
export async function chooseAllocation(
  context: Context,
  wanted: string,
  find = findJobToChange,
): Promise<Result<Allocation>> {
  if (context.flags.bool("job")) return allocationOfJob(context, wanted, find);
  return isTooShort(wanted)
    ? err("invalid", "Alloc ID must contain at least two characters.")
    : findAllocation(context, wanted);
}

/** Chooses an allocation of a job, and prefers one that is running. */
export async function allocationOfJob(
  context: Context,
  wanted: string,
  find = findJobToChange,
): Promise<Result<Allocation>> {
  const job = await find(context, wanted);
  if (!job.ok) return job;
  const { id, namespace } = job.value;
  const found = await context.api.list("job.allocations", AllocListStub, { params: { id }, query: { namespace } });
  if (!found.ok) return found;
  if (found.value.length === 0)
    return err("not_found", `No allocations for job ${JSON.stringify(id)} found`, {
      hint: `\`drover job status ${id}\` shows what it waits for, and the jobs that it has launched`,
    });
  const group = context.flags.text("group");
  const matching = found.value.filter((alloc) => group === undefined || alloc.taskGroup === group);
  const chosen = matching.find((alloc) => alloc.clientStatus === "running") ?? matching.at(-1);
  if (!chosen)
    return err("not_found", `No allocations for job ${JSON.stringify(wanted)} and group ${JSON.stringify(group)}`);
  return findAllocation(context, chosen.id);
}

export function taskOf(alloc: Allocation | KeptAllocation, named: string | undefined): Result<string> {
  if (named !== undefined) return ok(named);
  const declared = "tasks" in alloc ? (alloc.tasks ?? []) : declaredTasks(alloc);
  if (declared.length === 1) return ok(declared[0] as string);
  return err(
    "invalid",
    `Allocation ${JSON.stringify(alloc.id.slice(0, 8))} is running the following tasks:\n${declared.map((name) => `  * ${name}`).join("\n")}\n\nPlease specify the task.`,
  );
}

/** Like `taskOf`, but refuses a name that the allocation does not have. */
export function existingTask(alloc: Allocation, named: string | undefined): Result<string> {
  const declared = declaredTasks(alloc);
  if (named === undefined || declared.includes(named)) return taskOf(alloc, named);
  return err("not_found", `Could not find task named: ${named}, found:\n${declared.join("\n")}`);
}

/**
 * Fails if no task of the allocation runs. The API accepts a restart or a signal for all tasks even then, as Nomad's
 * does, and nothing happens.
 */
export function requireRunningTask({ program }: Context, { id, taskStates }: Allocation): Result<void> {
  const isRunning = Object.values(taskStates ?? {}).some(({ state }) => state === "running");
  if (isRunning || program === product.compatibleName) return ok(undefined);
  return err("invalid", "no task of the allocation is running", {
    hint: `\`drover alloc status ${shortId(id)}\` shows why, and \`drover alloc stop\` replaces an allocation that waits`,
  });
}

function declaredTasks({ job, taskGroup, taskStates }: Allocation): string[] {
  const group = job?.taskGroups?.find(({ name }) => name === taskGroup);
  return group?.tasks?.map(({ name }) => name) ?? Object.keys(taskStates ?? {});
}
