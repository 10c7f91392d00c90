import { encodeValue } from "#core/wire";
import { type Command, type Context, fail, failUsage, readInput } from "#cli/shell";
import { parseEntryFile } from "./entry-file.ts";
import { checkIndexFlag } from "./entry-name.ts";

export const command: Command = {
  path: ["config", "write"],
  summary: "Create or replace a configuration entry of the native mesh",
  usage: "[options] <file>",
  help: `Stores a configuration entry, which is written in Consul's format, in HCL or JSON. Use - to read from standard input.
The kinds are proxy-defaults, service-defaults, service-router, service-splitter, service-resolver, service-intentions,
ingress-gateway and terminating-gateway.`,
  usesApi: true,
  takesLateOptions: true,
  flags: [checkIndexFlag],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, api, flags, io } = context;
  const [path] = args;
  if (path === undefined || args.length > 1) return failUsage(context, "This command takes one argument: <file>");
  const text = await readInput(context, path);
  const entry = text.ok ? parseEntryFile(text.value, path === "-" ? "stdin" : path) : text;
  if (!entry.ok) return fail(context, "Error reading entry: ", entry.failure);
  const field = (name: string): string | undefined => {
    const value = Object.entries(entry.value).find(([key]) => key.toLowerCase() === name)?.[1];
    return typeof value === "string" && value !== "" ? value : undefined;
  };
  const query = { cas: flags.text("check-index"), namespace: flags.text("namespace") ?? field("namespace") };
  const answer = await api.call("mesh.entry.put", { query, body: encodeValue(entry.value) });
  if (!answer.ok) return fail(context, "Error writing entry: ", answer.failure);
  io.out(`Config entry written: ${field("kind")}/${field("name")}\n`);
  return 0;
}
