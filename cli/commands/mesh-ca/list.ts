import { MeshTrust } from "#core/model";
import { columns, timestamp } from "#cli/render";
import { type Command, type Context, failUsage, jsonAndTemplateFlags, showAnswer } from "#cli/shell";

export const command: Command = {
  path: ["mesh", "ca", "list"],
  summary: "List the root certificates of the native mesh",
  usage: "[options]",
  help: "Lists the roots that proxies trust. The active one signs new certificates. -json includes the certificates themselves.",
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

async function run(context: Context): Promise<number> {
  const { args, api } = context;
  if (args.length > 0) return failUsage(context, "This command takes no arguments");
  return showAnswer(context, await api.call("mesh.roots.list"), "Error listing roots: ", {
    decode: (response) => api.objectOf(response, MeshTrust),
    text: table,
  });
}

function table({ roots }: MeshTrust): string {
  const rows = (roots ?? []).map((root) => [
    root.id,
    String(root.active),
    timestamp(root.notBeforeMs),
    timestamp(root.trustedUntilMs),
  ]);
  if (rows.length === 0) return "No roots found. The first one is created when a proxy needs a certificate";
  return columns([["ID", "Active", "Created", "Trusted Until"], ...rows]);
}
