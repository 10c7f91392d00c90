import { statSync } from "node:fs";
import { ok, type Result } from "#core/base";
import { parseNamespaceFile } from "#core/jobspec";
import { Namespace } from "#core/model";
import { empty } from "#core/schema";
import { encodeJson } from "#core/wire";
import { type Command, type Context, fail, failUsage, readSpecification } from "#cli/shell";

export const command: Command = {
  path: ["namespace", "apply"],
  summary: "Create or update a namespace",
  usage: "[options] <input>",
  help: "Creates or changes a namespace. The input is a file, - for the standard input, or a name.\nA file replaces the whole namespace. With a name, only what the options set is changed.",
  usesApi: true,
  flags: [
    { name: "description", type: "text", value: "text", help: "Sets the description." },
    { name: "json", type: "bool", help: "Reads the input in the JSON form of the API." },
    { name: "quota", type: "text", value: "name", help: "Attaches a quota. An empty name detaches it." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const [input, ...others] = context.args;
  if (input === undefined || others.length > 0) return failUsage(context, "This command takes one argument: <input>");
  const { api, flags, io } = context;
  const read = isFile(input)
    ? await readSpecification(context, input, Namespace, parseNamespaceFile)
    : await storedOrNew(context, input);
  if (!read.ok) return fail(context, "Error reading namespace: ", read.failure);
  const description = flags.text("description") ?? read.value.description;
  const namespace = { ...read.value, description, quota: flags.text("quota") ?? read.value.quota };
  const answer = await api.call("namespace.create", { body: encodeJson(Namespace, namespace) });
  if (!answer.ok) return fail(context, "Error applying namespace: ", answer.failure);
  io.out(`Successfully applied namespace ${JSON.stringify(namespace.name)}!\n`);
  return 0;
}

/**
 * Whether the input names a file or standard input. A namespace name cannot contain a dot or a slash, so an input with
 * either counts as a file even if the file does not exist.
 */
function isFile(input: string): boolean {
  if (input === "-" || /[./]/.test(input)) return true;
  try {
    return statSync(input).isFile();
  } catch {
    return false;
  }
}

async function storedOrNew({ api }: Context, name: string): Promise<Result<Namespace>> {
  const stored = await api.read("namespace.read", Namespace, { params: { name } });
  return !stored.ok && stored.failure.code === "not_found" ? ok(empty(Namespace, { name })) : stored;
}
