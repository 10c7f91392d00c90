import { orThrow } from "#core/base";
import { parseQuotaFile } from "#core/jobspec";
import { QuotaSpec } from "#core/model";
import { encodeJson, indentJson } from "#core/wire";
import { type Command, type Context, fail, failUsage, writeNewFile } from "#cli/shell";

export const command: Command = {
  path: ["quota", "init"],
  summary: "Create an example quota specification file",
  usage: "<filename>",
  help: "Writes an example file for `quota apply`. The default name is spec.hcl.",
  usesApi: false,
  flags: [{ name: "json", type: "bool", help: "Writes the JSON form of the API." }],
  run,
};

async function run(context: Context): Promise<number> {
  if (context.args.length > 1) return failUsage(context, "This command takes no arguments or one: <filename>");
  const isJson = context.flags.bool("json");
  const path = context.args[0] ?? (isJson ? "spec.json" : "spec.hcl");
  const text = isJson ? `${indentJson(encodeJson(QuotaSpec, orThrow(parseQuotaFile(EXAMPLE, "example"))))}\n` : EXAMPLE;
  const written = writeNewFile(path, text);
  if (!written.ok) return fail(context, "", written.failure);
  context.io.out(`Example quota specification written to ${path}\n`);
  return 0;
}

const EXAMPLE = `name        = "default-quota"
description = "Limits the default namespace"

limit {
  region = "global"

  # A resource is unlimited if it is left out or 0. A negative number forbids it.
  region_limit {
    cpu        = 2500 # MHz
    cores      = -1
    memory     = 1000 # MiB
    memory_max = 1000

    storage {
      variables    = "10 MiB"
      host_volumes = "100 GiB"
    }

    # The jobs of a node pool can have lower limits:
    #
    # node_pool "fast" {
    #   cpu = 500
    # }
  }
}
`;
