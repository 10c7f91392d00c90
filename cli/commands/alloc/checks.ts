import { ok, type Result } from "#core/base";
import { type Allocation, CheckResult, consulServicesOf } from "#core/model";
import { decodeJson, parseJson } from "#core/wire";
import { columns, keyValues, timestamp } from "#cli/render";
import {
  jsonAndTemplateFlags,
  type Command,
  type Context,
  fail,
  failUsage,
  hint,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";
import { findAllocation, isTooShort } from "./find.ts";

export const command: Command = {
  path: ["alloc", "checks"],
  summary: "Outputs service health check status information",
  usage: "[options] <allocation>",
  help: 'Shows the results of the checks of an allocation\'s services. Only services with provider = "nomad" are included.',
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

const PREFIX = "Error querying allocation: ";

async function run(context: Context): Promise<number> {
  const { args, io, api } = context;
  const wanted = args[0];
  if (wanted === undefined || args.length > 1)
    return failUsage(context, "This command takes one argument: <allocation>");
  if (isTooShort(wanted)) {
    io.err("Identifier must contain at least two characters.\n");
    return 1;
  }
  const found = await findAllocation(context, wanted);
  if (!found.ok) return fail(context, "", found.failure);
  const answer = await api.call("allocation.checks", { params: { id: found.value.id } });
  if (!answer.ok) return fail(context, PREFIX, answer.failure);
  if (wantsFormatted(context)) return showFormatted(context, answer.value.body);
  const results = resultsIn(answer.value.body);
  if (!results.ok) return fail(context, PREFIX, results.failure);
  io.out(`Status of ${results.value.length} Nomad Service Checks\n\n${results.value.map(full).join("")}`);
  const group = found.value.job?.taskGroups?.find(({ name }) => name === found.value.taskGroup);
  if (group && consulServicesOf(group).length > 0)
    hint(
      context,
      "services in Consul and their checks are not shown; list the services with `consul catalog services`",
    );
  return 0;
}

/** Reads the results from an answer of the API, ordered by service and name. */
function resultsIn(body: string): Result<readonly CheckResult[]> {
  const parsed = parseJson(body);
  if (!parsed.ok) return parsed;
  const results: CheckResult[] = [];
  for (const item of Object.values(parsed.value ?? {})) {
    const result = decodeJson(CheckResult, item);
    if (!result.ok) return result;
    results.push(result.value);
  }
  const orderOf = ({ service, check }: CheckResult): string => `${service} ${check}`;
  return ok(results.sort((one, other) => (orderOf(one) < orderOf(other) ? -1 : 1)));
}

function full(result: CheckResult): string {
  const { id, check, group, task, service, status, statusCode, mode, timestamp: seconds, output } = result;
  const facts = keyValues([
    ["ID", id],
    ["Name", check],
    ["Group", group],
    ["Task", ownerText(task)],
    ["Service", service],
    ["Status", status],
    ...(statusCode === 0 ? [] : ([["StatusCode", statusCode]] as const)),
    ["Mode", mode],
    ["Timestamp", seconds === 0 ? "N/A" : timestamp(seconds * 1000)],
    ["Output", output],
  ]);
  return `${facts}\n\n`;
}

function ownerText(task: string): string {
  return task === "" ? "(group)" : task;
}

/** Returns a table of an allocation's checks, or undefined if it has none or if its node does not answer. */
export async function checkTable({ api }: Context, alloc: Allocation): Promise<string | undefined> {
  const group = alloc.job?.taskGroups?.find(({ name }) => name === alloc.taskGroup);
  const services = [...(group?.services ?? []), ...(group?.tasks ?? []).flatMap((task) => task.services ?? [])];
  const hasChecks = services.some(({ provider, checks }) => provider === "nomad" && (checks ?? []).length > 0);
  if (!hasChecks || alloc.clientStatus !== "running") return undefined;
  const answer = await api.call("allocation.checks", { params: { id: alloc.id } });
  const results = answer.ok ? resultsIn(answer.value.body) : answer;
  if (!results.ok || results.value.length === 0) return undefined;
  const rows = results.value.map(({ service, task, check, mode, status }) => [
    service,
    ownerText(task),
    check,
    mode,
    status,
  ]);
  return `Nomad Service Checks:\n${columns([["Service", "Task", "Name", "Mode", "Status"], ...rows])}`;
}
