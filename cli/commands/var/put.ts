import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { inputFlag, itemsOf, splitArguments, variableOf } from "./input.ts";
import { formatFlags, formatOf, showVariable, variableFormats } from "./output.ts";
import { checkIndexFlag, failWrite, putVariable } from "./write.ts";

const formats = { ...variableFormats, onTerminal: "none" };

export const command: Command = {
  path: ["var", "put"],
  summary: "Create or update a variable",
  usage: "[options] [<path>] [@<file> | -] [<key>=<value>]...",
  help: `Stores items at a path. They come from a specification (see \`var init\`), from the arguments, or from both.
The value @FILE is read from a file, and the value - from the standard input.

A write replaces all items. To replace an existing variable, give -check-index or -force, or a specification
that \`var get\` has printed.`,
  usesApi: true,
  flags: [
    checkIndexFlag,
    { name: "force", type: "bool", help: "Replaces the variable whatever its modify index is." },
    inputFlag,
    ...formatFlags(formats),
    { name: "verbose", type: "bool", help: "Prints the names of the stored items to the error output." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, io } = context;
  if (args.length === 0) return failUsage(context, "This command takes at least one argument: <path> or @<file>");
  const format = formatOf(context, formats);
  if (!format.ok) return failUsage(context, format.failure.message);
  const given = splitArguments(args);
  const added = await itemsOf(context, given);
  if (!added.ok) return fail(context, "", added.failure);
  const base = await variableOf(context, given);
  if (!base.ok) return fail(context, "", base.failure);
  const items = { ...base.value.items, ...added.value };
  if (Object.keys(items).length === 0) return failUsage(context, "Must supply data");
  const cas = flags.bool("force") ? undefined : (flags.int("check-index") ?? base.value.modifyIndex);
  const stored = await putVariable(context, { ...base.value, items }, { cas });
  if (!stored.ok) return failWrite(context, "Error creating variable: ", stored.failure);
  const { path, createIndex, modifyIndex } = stored.value;
  if (flags.bool("verbose")) io.err(`Stored the items ${Object.keys(items).join(", ")} at index ${modifyIndex}\n`);
  if (["none", "table"].includes(format.value))
    io.out(`Successfully ${createIndex === modifyIndex ? "created" : "updated"} variable ${JSON.stringify(path)}!\n`);
  return showVariable(context, stored.value, format.value, given.path ?? "");
}
