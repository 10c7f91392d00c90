import { err, ok, type Result } from "#core/base";
import { HostVolumeClaim } from "#core/model";
import { type Command, type Context, fail, failUsage, hint } from "#cli/shell";

export const command: Command = {
  path: ["volume", "claim", "delete"],
  summary: "Delete a claim on a sticky volume",
  usage: "[options] <claim>",
  help: "Deletes a claim, so that the allocation that replaces its holder may use another volume of the same name.\nThe data stays in the old volume.",
  usesApi: true,
  flags: [{ name: "y", type: "bool", help: "Has no effect, because the command asks no questions." }],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, api, io } = context;
  const [prefix = ""] = args;
  if (prefix === "" || args.length > 1) return failUsage(context, "This command takes one argument: <claim>");
  const claim = await findClaim(context, prefix);
  if (!claim.ok) return fail(context, "Error finding claim: ", claim.failure);
  const { id, namespace } = claim.value;
  const answer = await api.call("claim.delete", { params: { id }, query: { namespace } });
  if (!answer.ok) return fail(context, "Error deleting claim: ", answer.failure);
  io.out(`Task group host volume claim ${id} successfully deleted\n`);
  hint(
    context,
    `instance ${claim.value.nameIndex} may now use another volume; its old one, with the data, may go to another instance`,
  );
  return 0;
}

async function findClaim({ api, program }: Context, prefix: string): Promise<Result<HostVolumeClaim>> {
  const found = await api.list("claims.list", HostVolumeClaim, { query: { prefix } });
  if (!found.ok) return found;
  const [first, second] = found.value;
  if (first && !second) return ok(first);
  return err("invalid", `${first ? "several" : "no"} claims with prefix or ID ${JSON.stringify(prefix)} found`, {
    hint: `\`${program} volume claim list -verbose\` shows the ids`,
  });
}
