import { parseQuotaFile } from "#core/jobspec";
import { QuotaSpec, QuotaUsage } from "#core/model";
import { encodeJson } from "#core/wire";
import { type Command, type Context, fail, failUsage, hint, readSpecification } from "#cli/shell";

export const command: Command = {
  path: ["quota", "apply"],
  summary: "Create or update a quota specification",
  usage: "[options] <input>",
  help: "Creates a quota, or replaces the one with the same name. The input is a file, or - for the standard input.\nThe quota takes effect when `namespace apply -quota` attaches it to a namespace.",
  usesApi: true,
  flags: [{ name: "json", type: "bool", help: "Reads the input in the JSON form of the API." }],
  run,
};

async function run(context: Context): Promise<number> {
  const [path, ...others] = context.args;
  if (path === undefined || others.length > 0) return failUsage(context, "This command takes one argument: <input>");
  const spec = await readSpecification(context, path, QuotaSpec, parseQuotaFile);
  if (!spec.ok) return fail(context, "Error parsing quota specification: ", spec.failure);
  const answer = await context.api.call("quota.create", { body: encodeJson(QuotaSpec, spec.value) });
  if (!answer.ok) return fail(context, "Error applying quota specification: ", answer.failure);
  context.io.out(`Successfully applied quota specification ${JSON.stringify(spec.value.name)}!\n`);
  await hintAtGaps(context, spec.value);
  return 0;
}

async function hintAtGaps(context: Context, { name, limits }: QuotaSpec): Promise<void> {
  if (limits?.some(({ regionLimit }) => regionLimit?.cpu && !regionLimit.cores))
    hint(context, "tasks that ask for cores do not count as cpu; limit cores too, or forbid them with cores = -1");
  const usage = await context.api.read("quota.usage", QuotaUsage, { params: { name } });
  if (usage.ok && Object.keys(usage.value.used ?? {}).length === 0)
    hint(context, "no limit block names the region of this agent, so the quota limits nothing here");
}
