import type { Readable } from "node:stream";
import { type Failure, product } from "#core/base";
import { type BackupReport, reportOnBackup } from "#cli/backup";
import { columns, keyValues, sizeText, timestamp } from "#cli/render";
import { type Command, type Context, fail, jsonAndTemplateFlags, showFormatted, wantsFormatted } from "#cli/shell";
import { withSnapshotFile } from "./snapshot-file.ts";

export const command: Command = {
  path: ["operator", "snapshot", "inspect"],
  summary: "Verifies a snapshot and shows what it contains",
  usage: "[options] <file>",
  help: "Checks the checksums of a snapshot and decodes all of it. Two snapshots with the same state have the same\nstate hash. A restore needs the wrapping keys that are listed.",
  usesApi: false,
  flags: jsonAndTemplateFlags,
  run: (context) => withSnapshotFile(context, (file) => inspect(context, file)),
};

async function inspect(context: Context, file: Readable): Promise<number> {
  const content = await reportOnBackup(file);
  const isCompatible = context.program === product.compatibleName;
  if (!content.ok)
    return fail(context, "Error inspecting snapshot: ", isCompatible ? asNomadSays(content.failure) : content.failure);
  const report = content.value;
  if (wantsFormatted(context)) return showFormatted(context, JSON.stringify(report));
  context.io.out(`${headText(report, isCompatible)}\n\n${statsText(report)}\n`);
  return 0;
}

/** Replaces the error for a file that is not compressed with the one that Nomad prints, which is just "EOF". */
function asNomadSays(reason: Failure): Failure {
  return reason.message.endsWith("gzip: invalid header") ? { ...reason, message: "EOF" } : reason;
}

function headText({ Meta, StateHash, WrappingKeys }: BackupReport, isCompatible: boolean): string {
  const additions = { Region: Meta.Region, "State Hash": StateHash, "Wrapping Keys": WrappingKeys.join(", ") };
  return keyValues([
    ["Created", timestamp(Date.parse(Meta.Created))],
    ["ID", Meta.ID],
    ["Size", sizeText(Meta.Size)],
    ["Index", Meta.Index],
    ["Term", Meta.Term],
    ["Version", Meta.Version],
    ...(isCompatible ? [] : Object.entries(additions)),
  ]);
}

function statsText({ Stats }: BackupReport): string {
  const total = (field: "Count" | "Sum"): number => Stats.reduce((sum, row) => sum + row[field], 0);
  const rows = Stats.map(({ Name, Count, Sum }) => [Name, Count, sizeText(Sum)]);
  return columns([["Type", "Count", "Size"], ...rows, [], ["Total", total("Count"), sizeText(total("Sum"))]]);
}
