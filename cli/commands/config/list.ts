import { ok } from "#core/base";
import { columns } from "#cli/render";
import { type Command, type Context, failUsage, jsonAndTemplateFlags, showAnswer } from "#cli/shell";

export const command: Command = {
  path: ["config", "list"],
  summary: "List the configuration entries of the native mesh",
  usage: "[options] [<kind>]",
  help: "Lists the configuration entries of a namespace, or only those of one kind.",
  usesApi: true,
  takesLateOptions: true,
  flags: [
    { name: "kind", type: "text", value: "kind", help: "The kind of the entries, instead of the argument." },
    ...jsonAndTemplateFlags,
  ],
  run,
};

type Listed = Readonly<Record<"Namespace" | "Kind" | "Name", string> & { ModifyIndex: number }>;

async function run(context: Context): Promise<number> {
  const { args, api, flags } = context;
  if (args.length > 1) return failUsage(context, "This command takes at most one argument: <kind>");
  const answer = await api.call("mesh.entries.list", { query: { kind: args[0] ?? flags.text("kind") } });
  return showAnswer(context, answer, "Error listing entries: ", {
    decode: ({ body }) => ok(JSON.parse(body) as Listed[]),
    text: table,
  });
}

function table(entries: readonly Listed[]): string {
  const rows = entries.map((each) => [each.Kind, each.Name, each.Namespace, String(each.ModifyIndex)]);
  return rows.length === 0 ? "No entries found" : columns([["Kind", "Name", "Namespace", "Modify Index"], ...rows]);
}
