import { enforcementLevels, Namespace } from "#core/model";
import { encodeValue } from "#core/wire";
import { type Command, type Context, fail, failUsage, hint } from "#cli/shell";
import { readPolicyFile } from "./policy-file.ts";

export const command: Command = {
  path: ["policy", "apply"],
  aliases: [["sentinel", "apply"]],
  summary: "Create or update an admission policy",
  usage: "[options] <name> <file>",
  help: `Stores rules that jobs must meet from now on. Jobs that already run are checked when they next change.
Use - to read from standard input. \`policy init\` writes an example.`,
  usesApi: true,
  takesLateOptions: true,
  flags: [
    { name: "description", type: "text", value: "text", help: "Describes the policy." },
    {
      name: "level",
      type: "text",
      value: "level",
      help: "Required. advisory warns, soft-mandatory refuses unless it is overridden, and hard-mandatory always refuses.",
    },
    { name: "namespaces", type: "list", value: "names", help: "Limits the policy to namespaces, such as prod,team-*." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, api, flags, io } = context;
  const [name, path] = args;
  if (name === undefined || path === undefined || args.length > 2)
    return failUsage(context, "This command takes two arguments: <name> <file>");
  const level = enforcementLevels.find((each) => each === flags.text("level"));
  if (level === undefined) return failUsage(context, `Set -level to one of ${enforcementLevels.join(", ")}`);
  if (flags.has("namespace"))
    return failUsage(context, "A policy belongs to no namespace. To limit it, use -namespaces");
  const file = await readPolicyFile(context, path);
  if (!file.ok) return fail(context, "", file.failure);
  const namespaces = flags.list("namespaces").flatMap((names) => names.split(","));
  const body = encodeValue({
    Description: flags.text("description") ?? "",
    EnforcementLevel: level,
    Namespaces: namespaces,
    Policy: file.value.text,
  });
  const answer = await api.call("admission.policy.put", { params: { name }, body });
  if (!answer.ok) return fail(context, "Error applying policy: ", answer.failure);
  io.out(`Policy ${JSON.stringify(name)} is now ${level} in ${namespaces.join(", ") || "all namespaces"}\n`);
  await hintAtUnknownNamespaces(context, namespaces);
  return 0;
}

/** Warns about namespaces that do not exist, because a typo would leave the intended namespace without the policy. */
async function hintAtUnknownNamespaces(context: Context, patterns: readonly string[]): Promise<void> {
  for (const name of patterns.filter((pattern) => !pattern.endsWith("*"))) {
    const namespace = await context.api.read("namespace.read", Namespace, { params: { name } });
    if (!namespace.ok && namespace.failure.code === "not_found")
      hint(
        context,
        `the namespace ${JSON.stringify(name)} does not exist yet; \`drover namespace list\` shows those that do`,
      );
  }
}
