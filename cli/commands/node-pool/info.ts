import type { NodePool } from "#core/model";
import { formatDuration } from "#core/values";
import { keyValues } from "#cli/render";
import {
  jsonAndTemplateFlags,
  type Command,
  type Context,
  fail,
  failUsage,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";
import { findPool } from "./find.ts";

export const command: Command = {
  path: ["node", "pool", "info"],
  summary: "Fetch information about an existing node pool",
  usage: "[options] <node pool>",
  help: "Shows a node pool with its metadata.",
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, io } = context;
  if (args[0] === undefined || args.length > 1)
    return failUsage(context, "This command takes one argument: <node-pool>");
  const found = await findPool(context, args[0]);
  if (!found.ok) return fail(context, "Error retrieving node pool: ", found.failure);
  const pool = found.value;
  if (flags.bool("json") && !flags.has("t")) {
    io.out(`${jsonOf(pool)}\n`);
    return 0;
  }
  if (wantsFormatted(context)) return showFormatted(context, jsonOf(pool));
  const facts = keyValues([
    ["Name", pool.name],
    ["Description", pool.description],
    ["Node Identity TTL", formatDuration(pool.nodeIdentityTtlNs)],
  ]);
  const meta = Object.entries(pool.meta ?? {}).toSorted(([left], [right]) => (left < right ? -1 : 1));
  const metadata = meta.length === 0 ? "No metadata" : keyValues(meta);
  io.out(`${facts}\n\nMetadata\n${metadata}\n\nScheduler Configuration\n${settingsText(pool)}\n`);
  return 0;
}

function settingsText({ schedulerConfiguration: settings }: NodePool): string {
  if (settings === null) return "No scheduler configuration";
  return keyValues([
    ["Scheduler Algorithm", settings.schedulerAlgorithm],
    ["Memory Oversubscription Enabled", settings.memoryOversubscriptionEnabled ?? ""],
  ]);
}

/** Returns the pool in the form that Nomad's command prints, which writes the duration as a string. */
function jsonOf(pool: NodePool): string {
  return JSON.stringify({
    NodeIdentityTTL: formatDuration(pool.nodeIdentityTtlNs),
    Name: pool.name,
    Description: pool.description,
    Meta: pool.meta,
    SchedulerConfiguration: pool.schedulerConfiguration && {
      SchedulerAlgorithm: pool.schedulerConfiguration.schedulerAlgorithm,
      MemoryOversubscriptionEnabled: pool.schedulerConfiguration.memoryOversubscriptionEnabled,
    },
    CreateIndex: pool.createIndex,
    ModifyIndex: pool.modifyIndex,
  });
}
