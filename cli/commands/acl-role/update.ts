import { AclRole } from "#core/model";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { policyNames, roleFlags, showRole } from "./roles.ts";

export const command: Command = {
  path: ["acl", "role", "update"],
  summary: "Update an existing ACL role",
  usage: "[options] <acl_role_id>",
  help: "Changes a role. Policies are added to those that it has, unless -no-merge is given.",
  usesApi: true,
  flags: [{ name: "no-merge", type: "bool", help: "Replaces the whole role. Needs -name and -policy." }, ...roleFlags],
  run,
};

async function run(context: Context): Promise<number> {
  const [id, ...others] = context.args;
  if (id === undefined || others.length > 0)
    return failUsage(context, "This command takes one argument: <acl_role_id>");
  const { api, flags } = context;
  if (!["name", "description", "policy"].some((flag) => flags.has(flag)))
    return failUsage(context, "Please provide at least one flag to update the ACL role");
  if (flags.bool("no-merge") && !(flags.has("name") && flags.has("policy")))
    return failUsage(context, "-name and -policy are required if -no-merge is set");
  const known = await api.read("acl.role.read", AclRole, { params: { id } });
  if (!known.ok) return fail(context, "Error when retrieving ACL role: ", known.failure);
  const kept = flags.bool("no-merge") ? undefined : known.value;
  const body = JSON.stringify({
    ID: id,
    Name: flags.text("name") ?? kept?.name,
    Description: flags.text("description") ?? kept?.description,
    Policies: [...(kept ? policyNames(kept) : []), ...flags.list("policy")].map((name) => ({ Name: name })),
  });
  return showRole(context, await api.call("acl.role.update", { params: { id }, body }), "Error updating ACL role: ");
}
