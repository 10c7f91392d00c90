import { type Command, type Context, fail, failUsage, writeNewFile } from "#cli/shell";

export const command: Command = {
  path: ["var", "init"],
  summary: "Create an example variable specification file",
  usage: "[options] <filename>",
  help: "Writes an example file for `var put`. Only you can read the file. The default name is spec.nv.hcl.",
  usesApi: false,
  flags: [
    { name: "out", type: "text", value: "format", help: "The format of the file: hcl or json. The default is hcl." },
    { name: "quiet", type: "bool", help: "Prints nothing." },
  ],
  run,
};

const HCL = `# A path on the command line replaces this one.
path = "app/example"

# namespace = "default"

# The keys and values may have 64 KiB together.
items {
  user     = "ada"
  password = "change me"
}
`;

const examples: ReadonlyMap<string, string> = new Map([
  ["hcl", HCL],
  ["json", `${JSON.stringify({ Path: "app/example", Items: { user: "ada", password: "change me" } }, null, 2)}\n`],
]);

async function run(context: Context): Promise<number> {
  const { args, flags, io } = context;
  if (args.length > 1) return failUsage(context, "This command takes no arguments or one: <filename>");
  const format = flags.text("out") ?? (args[0]?.endsWith(".json") ? "json" : "hcl");
  const example = examples.get(format);
  if (example === undefined) return failUsage(context, 'Invalid value for "-out"; valid values are [hcl, json]');
  const path = args[0] ?? `spec.nv.${format}`;
  const written = writeNewFile(path, example, 0o600);
  if (!written.ok) return fail(context, "", written.failure);
  if (!flags.bool("quiet")) io.out(`Example variable specification written to ${path}\n`);
  return 0;
}
