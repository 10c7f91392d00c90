import { failure, ownMember } from "#core/base";
import { Variable } from "#core/model";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { formatFlags, formatOf, showVariable, variableFormats } from "./output.ts";

export const command: Command = {
  path: ["var", "get"],
  summary: "Read a variable",
  usage: "[options] <path>",
  help: "Prints a variable with its items.",
  usesApi: true,
  flags: [
    { name: "item", type: "text", value: "key", help: "Prints only the value of this item, without a line break." },
    ...formatFlags(variableFormats),
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, api, flags, program } = context;
  if (args.length !== 1) return failUsage(context, "This command takes one argument: <path>");
  const format = formatOf(context, variableFormats);
  if (!format.ok) return failUsage(context, format.failure.message);
  const read = await api.read("variable.read", Variable, { params: { path: args[0] } });
  if (!read.ok && read.failure.code === "not_found") {
    const hint = `\`${program} var list -namespace '*'\` lists all variables`;
    return fail(context, "", failure("not_found", "Variable not found", { hint }));
  }
  if (!read.ok) return fail(context, "Error retrieving variable: ", read.failure);
  const key = flags.text("item");
  return key === undefined ? showVariable(context, read.value, format.value) : showItem(context, read.value, key);
}

function showItem(context: Context, { items }: Variable, key: string): number {
  const value = ownMember(items ?? {}, key);
  if (value === undefined) {
    const hint = items ? `its items are ${Object.keys(items).join(", ")}` : "it has no items";
    return fail(context, "", failure("not_found", `Variable does not contain ${JSON.stringify(key)} item`, { hint }));
  }
  context.io.out(value);
  return 0;
}
