import { AclToken } from "#core/model";
import { type Command, type Context, fail, failUsage, jsonAndTemplateFlags } from "#cli/shell";
import { grantFlags, hintAtMissingPolicies, roleLinks, showToken } from "./tokens.ts";

export const command: Command = {
  path: ["acl", "token", "update"],
  summary: "Update an existing ACL token",
  usage: "[options] <token_accessor_id>",
  help: "Changes a token. If you give policies or roles, they replace the existing ones. An empty -policy= or\n-role-name= removes them. The secret and the expiration stay the same.",
  usesApi: true,
  flags: [...grantFlags, ...jsonAndTemplateFlags],
  run,
};

async function run(context: Context): Promise<number> {
  const [id, ...others] = context.args;
  if (id === undefined || others.length > 0)
    return failUsage(context, "This command takes one argument: <token_accessor_id>");
  const known = await context.api.read("acl.token.read", AclToken, { params: { id } });
  if (!known.ok) return fail(context, "Error fetching token: ", known.failure);
  const body = JSON.stringify(changed(known.value, context));
  const answer = await context.api.call("acl.token.update", { params: { id }, body });
  if (answer.ok) await hintAtMissingPolicies(context);
  return showToken(context, answer, "Error updating token: ");
}

function changed(known: AclToken, { flags }: Context): object {
  const type = flags.text("type") ?? known.type;
  const kept = type === "management" ? undefined : known;
  return {
    AccessorID: known.accessorId,
    Name: flags.text("name") ?? known.name,
    Type: type,
    Global: known.global,
    Policies: flags.has("policy") ? flags.list("policy").filter(Boolean) : kept?.policies,
    Roles:
      flags.has("role-id") || flags.has("role-name") ? roleLinks(flags) : kept?.roles?.map(({ id }) => ({ ID: id })),
  };
}
