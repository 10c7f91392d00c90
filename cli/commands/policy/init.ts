import { examplePolicy } from "#core/admission";
import { type Command, type Context, fail, failUsage, writeNewFile } from "#cli/shell";

const DEFAULT_NAME = "example.policy.hcl";

export const command: Command = {
  path: ["policy", "init"],
  summary: "Create an example admission policy",
  usage: "[<filename>]",
  help: `Writes an example file for \`policy test\` and \`policy apply\`. The default name is ${DEFAULT_NAME}.`,
  usesApi: false,
  flags: [],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, io } = context;
  if (args.length > 1) return failUsage(context, "This command takes no arguments or one: <filename>");
  const path = args[0] ?? DEFAULT_NAME;
  const written = writeNewFile(path, examplePolicy);
  if (!written.ok) return fail(context, "", written.failure);
  io.out(`Example policy written to ${path}\n`);
  return 0;
}
