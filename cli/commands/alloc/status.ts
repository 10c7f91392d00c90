import { LEASE_END_DETAIL, leaseCountdown } from "#core/leases";
import { type AllocatedTaskResources, type Allocation, Evaluation, isTaskPaused, type TaskState } from "#core/model";
import {
  ago,
  columns,
  idShower,
  keyValues,
  outageParts,
  rescheduleState,
  sizeText,
  taskDeviceParts,
  taskVolumeParts,
  timestamp,
} from "#cli/render";
import { explainWaiting } from "#cli/commands/job";
import {
  jsonAndTemplateFlags,
  type Command,
  type Context,
  fail,
  failUsage,
  showFormatted,
  uiHint,
  wantsFormatted,
} from "#cli/shell";
import { checkTable } from "./checks.ts";
import { findAllocation, isTooShort } from "./find.ts";
import { readUsage, type UsageByTask, usageDetails } from "./usage.ts";
import { readOutages } from "./outages.ts";

export const command: Command = {
  path: ["alloc", "status"],
  aliases: [["alloc-status"]],
  summary: "Display allocation status information and metadata",
  usage: "[options] <allocation>",
  help: "Shows an allocation, its tasks, and their events.",
  usesApi: true,
  flags: [
    ...jsonAndTemplateFlags,
    { name: "short", type: "bool", help: "Shows one line for each task." },
    { name: "stats", type: "bool", help: "Shows resource usage in detail." },
    { name: "verbose", type: "bool", help: "Shows ids and times in full, and how the node was chosen." },
  ],
  run: (context) => runAllocStatus(context),
};

const USAGE =
  "This command takes one of the following argument conditions:\n * A single <allocation>\n * No arguments, with output format specified";

export async function runAllocStatus(context: Context): Promise<number> {
  const { args, flags, io } = context;
  const wanted = args[0];
  if (wanted === undefined && wantsFormatted(context)) return printAll(context);
  if (wanted === undefined || args.length > 1) return failUsage(context, USAGE);
  if (isTooShort(wanted)) {
    io.err("Identifier must contain at least two characters.\n");
    return 1;
  }
  const found = await findAllocation(context, wanted);
  if (!found.ok) return fail(context, "", found.failure);
  if (wantsFormatted(context)) return printOne(context, found.value);
  const text = flags.bool("short") ? short(found.value, context.nowMs()) : await full(context, found.value);
  io.out(`${text}\n`);
  const isUnreplaced = found.value.desiredStatus !== "run" && found.value.nextAllocation === "";
  if (isUnreplaced) await explainWaiting(context, found.value, "The job");
  await uiHint(context, "View allocation details", `allocations/${found.value.id}`);
  return 0;
}

/** Reads the evaluation that will replace a failed allocation. */
async function followUpOf({ api }: Context, { followupEvalId: id }: Allocation): Promise<Evaluation | undefined> {
  if (id === "") return undefined;
  const read = await api.read("evaluation.read", Evaluation, { params: { id } });
  return read.ok ? read.value : undefined;
}

async function printAll(context: Context): Promise<number> {
  const answer = await context.api.call("allocations.list");
  const prefix = "Error querying allocations: ";
  return answer.ok ? showFormatted(context, answer.value.body, prefix) : fail(context, prefix, answer.failure);
}

async function printOne(context: Context, { id, namespace }: Allocation): Promise<number> {
  const answer = await context.api.call("allocation.read", { params: { id }, query: { namespace } });
  const prefix = "Error querying allocation: ";
  return answer.ok ? showFormatted(context, answer.value.body, prefix) : fail(context, prefix, answer.failure);
}

function short(alloc: Allocation, nowMs: number): string {
  const head = keyValues([
    ["ID", alloc.id],
    ["Name", alloc.name],
    ["Created", ago(alloc.createTimeMs, nowMs)],
    ["Modified", ago(alloc.modifyTimeMs, nowMs)],
  ]);
  const rows = taskNames(alloc).map((name) => {
    const state = alloc.taskStates?.[name];
    const last = state?.events?.at(-1);
    return [
      name,
      state?.state ?? "",
      last?.type ?? "",
      last ? timestamp(last.timeMs) : "",
      alloc.allocatedResources?.taskLifecycles?.[name]?.hook ?? "main",
    ];
  });
  return `${head}\n\nTasks\n${columns([["Name", "State", "Last Event", "Time", "Lifecycle"], ...rows])}`;
}

function taskNames(alloc: Allocation): string[] {
  return Object.keys(alloc.taskStates ?? {}).sort((left, right) => (left < right ? -1 : 1));
}

async function full(context: Context, alloc: Allocation): Promise<string> {
  const verbose = context.flags.bool("verbose");
  const parts = [basics(alloc, await followUpOf(context, alloc), verbose, context.nowMs())];
  parts.push(...outageParts(await readOutages(context, alloc), context.nowMs()));
  for (const table of [portTable(alloc), await checkTable(context, alloc)]) if (table !== undefined) parts.push(table);
  parts.push(...taskNames(alloc).flatMap((name) => vaultCountdown(alloc, name, context.nowMs())));
  const usage = await readUsage(context, alloc);
  for (const name of taskNames(alloc)) parts.push(taskPart(alloc, name, usage, context.flags.bool("stats")));
  if (verbose) parts.push(...placement(alloc));
  return parts.join("\n\n");
}

function vaultCountdown(alloc: Allocation, task: string, nowMs: number): string[] {
  const state = alloc.taskStates?.[task];
  const leaseEnd = state?.events?.flatMap(({ details }) => details?.[LEASE_END_DETAIL] ?? []).at(-1);
  if (!leaseEnd || state?.state === "dead") return [];
  const countdown = leaseCountdown({ leaseEndMs: Number(leaseEnd), nowMs });
  return [`Task ${JSON.stringify(task)} runs without Vault, and ${countdown}.`];
}

function basics(alloc: Allocation, followUp: Evaluation | undefined, verbose: boolean, nowMs: number): string {
  const show = idShower(verbose);
  const time = verbose ? timestamp : (timeMs: number) => ago(timeMs, nowMs);
  const { metrics } = alloc;
  const pairs: (readonly [string, string | number])[] = [
    ["ID", alloc.id],
    ["Eval ID", show(alloc.evalId)],
    ["Name", alloc.name],
    ["Node ID", show(alloc.nodeId)],
    ["Node Name", alloc.nodeName],
    ["Job ID", alloc.jobId],
    ["Job Version", alloc.job?.version ?? 0],
    ["Client Status", alloc.clientStatus],
    ["Client Description", alloc.clientDescription],
    ["Desired Status", alloc.desiredStatus],
    ["Desired Description", alloc.desiredDescription],
    ["Created", time(alloc.createTimeMs)],
    ["Modified", time(alloc.modifyTimeMs)],
  ];
  pairs.push(...deploymentFacts(alloc, show));
  if (alloc.preemptedByAllocation !== "") pairs.push(["Preempted By Alloc ID", show(alloc.preemptedByAllocation)]);
  const preempted = alloc.preemptedAllocations ?? [];
  if (preempted.length > 0) pairs.push(["Preempted Alloc IDs", preempted.map(show).join(", ")]);
  if (alloc.nextAllocation !== "") pairs.push(["Replacement Alloc ID", show(alloc.nextAllocation)]);
  pairs.push(...rescheduleState(alloc, followUp, nowMs));
  if (verbose && metrics) {
    pairs.push(
      ["Evaluated Nodes", metrics.nodesEvaluated],
      ["Filtered Nodes", metrics.nodesFiltered],
      ["Exhausted Nodes", metrics.nodesExhausted],
    );
    pairs.push(["Allocation Time", `${metrics.allocationTimeNs}ns`], ["Failures", metrics.coalescedFailures]);
  }
  return keyValues(pairs);
}

function deploymentFacts(
  { deploymentId, deploymentStatus }: Allocation,
  show: (id: string) => string,
): (readonly [string, string])[] {
  if (deploymentId === "") return [];
  const healthy = deploymentStatus?.healthy ?? null;
  return [
    ["Deployment ID", show(deploymentId)],
    ["Deployment Health", healthy === null ? "unset" : healthy ? "healthy" : "unhealthy"],
    ...(deploymentStatus?.canary === true ? ([["Canary", "true"]] as const) : []),
  ];
}

function portTable(alloc: Allocation): string | undefined {
  const ports = alloc.allocatedResources?.shared.ports ?? [];
  if (ports.length === 0) return undefined;
  const dynamic = new Set(
    (alloc.allocatedResources?.shared.networks ?? []).flatMap((network) =>
      (network.dynamicPorts ?? []).map((port) => port.label),
    ),
  );
  const rows = ports.map((port) => {
    const target = port.to > 0 ? ` -> ${port.to}` : "";
    return [`*${port.label}`, dynamic.has(port.label) ? "yes" : "", `${port.hostIp}:${port.value}${target}`];
  });
  return `Allocation Addresses:\n${columnsWithBlanks([["Label", "Dynamic", "Address"], ...rows])}`;
}

/** Aligns columns and leaves empty cells empty. */
function columnsWithBlanks(rows: readonly (readonly string[])[]): string {
  return columns(rows.map((row) => row.map((cell) => (cell === "" ? " " : cell))));
}

function taskPart(alloc: Allocation, name: string, usage: UsageByTask | undefined, isDetailed: boolean): string {
  const state = alloc.taskStates?.[name];
  const given = alloc.allocatedResources?.tasks?.[name];
  const pause = state && isTaskPaused(state) ? " (paused)" : "";
  const parts = [`Task ${JSON.stringify(name)} is ${JSON.stringify(state?.state ?? "")}${pause}`];
  if (given) parts.push(`Task Resources:\n${resourceTable(alloc, given, name, usage)}`);
  const used = usage?.get(name);
  if (given) parts.push(...taskDeviceParts(given, used?.deviceStats));
  if (used && isDetailed) parts.push(`\n${usageDetails(used)}`);
  parts.push(...taskVolumeParts(alloc, name));
  return `${parts.join("\n")}\n\n${state ? events(state) : ""}`.trimEnd();
}

function resourceTable(
  alloc: Allocation,
  given: AllocatedTaskResources,
  task: string,
  usage: UsageByTask | undefined,
): string {
  const disk = alloc.allocatedResources?.shared.diskMb ?? 0;
  const cpu = usage ? `${Math.floor(usage.get(task)?.cpuStats?.totalTicks ?? 0)}/` : "";
  const memory = usage ? `${sizeText(usage.get(task)?.memoryStats?.rss ?? 0)}/` : "";
  const row = [`${cpu}${given.cpu.cpuShares} MHz`, `${memory}${given.memory.memoryMb} MiB`, `${disk} MiB`, " "];
  return columns([["CPU", "Memory", "Disk", "Addresses"], row])
    .split("\n")
    .map((line) => line.trimEnd())
    .join("\n");
}

function events(state: TaskState): string {
  const time = (timeMs: number | null): string => (timeMs === null ? "N/A" : timestamp(timeMs));
  const head = keyValues([
    ["Started At", time(state.startedAtMs)],
    ["Finished At", time(state.finishedAtMs)],
    ["Total Restarts", state.restarts],
    ["Last Restart", time(state.lastRestartMs)],
  ]);
  const rows = (state.events ?? [])
    .toReversed()
    .map((event) => [timestamp(event.timeMs), event.type, event.displayMessage]);
  return `Task Events:\n${head}\n\nRecent Events:\n${columns([["Time", "Type", "Description"], ...rows])}`;
}

function placement(alloc: Allocation): string[] {
  const scores = alloc.metrics?.scoreMetaData ?? [];
  if (scores.length === 0) return [];
  const names = [...new Set(scores.flatMap((score) => Object.keys(score.scores ?? {})))].sort((left, right) =>
    left < right ? -1 : 1,
  );
  const rows = scores.map((score) => [
    score.nodeId,
    ...names.map((name) => threeDigits(score.scores?.[name] ?? 0)),
    threeDigits(score.normScore),
  ]);
  return [`Placement Metrics\n${columns([["Node", ...names, "final score"], ...rows])}`];
}

/** Formats a number with three significant digits and no exponent. */
function threeDigits(value: number): string {
  return String(Number(value.toPrecision(3)));
}
