import { failureOfResponse } from "#core/api";
import { type Allocation, AllocFileInfo } from "#core/model";
import { encodeJson, encodeJsonList } from "#core/wire";
import { findJob } from "#cli/commands/job";
import { columns, sizeText, timestamp } from "#cli/render";
import {
  type Command,
  type Context,
  fail,
  failUsage,
  frameReader,
  jsonAndTemplateFlags,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";
import { byJobFlags, chooseAllocation, missingArgument } from "./find.ts";
import { Tail, tailFlags, tailOf } from "./tail.ts";

export const command: Command = {
  path: ["alloc", "fs"],
  aliases: [["fs"]],
  summary: "Inspect the contents of an allocation directory",
  usage: "[options] <allocation> <path>",
  help: "Lists a folder or prints a file. The path is relative to the directory of the allocation.\nWith -json or -t, a file is described instead of printed.",
  usesApi: true,
  flags: [
    ...byJobFlags,
    ...tailFlags,
    ...jsonAndTemplateFlags,
    { name: "f", type: "bool", help: "Continues to print what is appended to the file." },
    { name: "H", type: "bool", help: "Shows sizes in bytes." },
    { name: "stat", type: "bool", help: "Describes the file or folder instead of showing its content." },
    { name: "verbose", type: "bool", help: "Shows ids in full." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, api } = context;
  const [wanted, path = "/"] = args;
  if (wanted === undefined) return failUsage(context, missingArgument(context));
  if (args.length > 2) return failUsage(context, "This command takes one or two arguments: <allocation> [<path>]");
  const alloc = await chooseAllocation(context, wanted, findJob);
  if (!alloc.ok) return fail(context, "", alloc.failure);
  const file = { params: { id: alloc.value.id }, query: { namespace: alloc.value.namespace, path } };
  const info = await api.read("files.stat", AllocFileInfo, file);
  if (!info.ok) return fail(context, "", info.failure);
  const describesFile = flags.bool("stat") || !info.value.isDir;
  if (describesFile && wantsFormatted(context)) return showFormatted(context, encodeJson(AllocFileInfo, info.value));
  if (flags.bool("stat")) return printTable(context, [info.value]);
  if (!info.value.isDir) return printFile(context, alloc.value, path);
  const entries = await api.list("files.list", AllocFileInfo, file);
  if (entries.ok && wantsFormatted(context))
    return showFormatted(context, encodeJsonList(AllocFileInfo, entries.value));
  return entries.ok ? printTable(context, entries.value) : fail(context, "Error listing alloc dir: ", entries.failure);
}

function printTable({ flags, io }: Context, entries: readonly AllocFileInfo[]): number {
  const ifStat = (cell: string): string[] => (flags.bool("stat") ? [cell] : []);
  const rows = entries.map(({ fileMode, size, modTimeMs, contentType, name, isDir }) => [
    fileMode,
    flags.bool("H") ? size : sizeText(size),
    timestamp(modTimeMs),
    ...ifStat(contentType),
    // The task controls the file names, so control characters in them must not reach the terminal.
    name.replace(/\p{Cc}/gu, "?") + (isDir ? "/" : ""),
  ]);
  io.out(`${columns([["Mode", "Size", "Modified Time", ...ifStat("Content Type"), "Name"], ...rows])}\n`);
  return 0;
}

/**
 * Prints a file. It uses the endpoint that sends JSON frames, because the endpoint for plain content reports some
 * errors as if they were content.
 */
async function printFile(context: Context, { id, namespace }: Allocation, path: string): Promise<number> {
  const { flags, io, api, signal } = context;
  const [tail, follow] = [tailOf(context), flags.bool("f")];
  const query = { namespace, path, follow, origin: tail && "end", offset: tail?.bytes };
  const output = new Tail(tail?.lines, follow, (bytes) => io.out(bytes));
  const onChunk = frameReader(({ Data, FileEvent }) => {
    if (Data) output.push(Buffer.from(Data, "base64"));
    if (FileEvent) io.err(`${path}: ${FileEvent}\n`);
  });
  const answer = await context.stream(api.pathOf("files.stream", { params: { id }, query }), signal, onChunk);
  output.finish();
  if (answer.ok && answer.value.status < 400) return 0;
  return fail(context, "Error reading file: ", answer.ok ? failureOfResponse(answer.value) : answer.failure);
}
