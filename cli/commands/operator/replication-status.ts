import { ReplicationStatus } from "#core/model";
import { formatDuration } from "#core/values";
import { columns, keyValues } from "#cli/render";
import { type Command, type Context, failUsage, jsonAndTemplateFlags, showAnswer } from "#cli/shell";

export const command: Command = {
  path: ["operator", "replication", "status"],
  summary: "Display how far each region has copied the shared rules",
  usage: "[options]",
  help: "Shows for each region how many changes of the shared rules it lacks, and when it last reached the authority.",
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

async function run(context: Context): Promise<number> {
  const { api, args } = context;
  if (args.length > 0) return failUsage(context, "This command takes no arguments");
  return showAnswer(context, await api.call("replication.status", {}), "Error querying the replication: ", {
    decode: (response) => api.objectOf(response, ReplicationStatus),
    text: statusText,
  });
}

function statusText({ authoritativeRegion, epoch, regions }: ReplicationStatus): string {
  const duration = (valueNs: number | null): string => (valueNs === null ? "-" : formatDuration(valueNs));
  const rows = (regions ?? []).map(({ region, status, pendingChanges, lagNs, lastContactNs }) => [
    region,
    status,
    pendingChanges ?? "-",
    duration(lagNs),
    duration(lastContactNs),
  ]);
  const problems = (regions ?? [])
    .filter(({ problem }) => problem !== "")
    .map(({ region, problem }) => `${region}: ${problem}`);
  const head = keyValues([
    ["Authoritative Region", authoritativeRegion],
    ["Epoch", epoch],
  ]);
  const table = columns([["Region", "Status", "Pending Changes", "Lag", "Last Contact"], ...rows]);
  return [head, table, problems.join("\n")].filter(Boolean).join("\n\n");
}
