import { AuthMethod } from "#core/model";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { methodBody, methodFlags } from "./options.ts";
import { showMethod } from "./show.ts";

export const command: Command = {
  path: ["acl", "auth-method", "update"],
  summary: "Update an existing ACL auth method",
  usage: "[options] <acl_method_name>",
  help: "Changes the given settings of an auth method. -config replaces the whole configuration.",
  usesApi: true,
  flags: methodFlags,
  run,
};

async function run(context: Context): Promise<number> {
  const [name, ...others] = context.args;
  if (name === undefined || others.length > 0)
    return failUsage(context, "This command takes one argument: <acl_method_name>");
  const { api, flags } = context;
  const known = await api.read("acl.auth-method.read", AuthMethod, { params: { name } });
  if (!known.ok) return fail(context, "Error when retrieving ACL auth method: ", known.failure);
  const body = await methodBody(context, name, flags.has("default") ? flags.bool("default") : known.value.default);
  if (!body.ok) return fail(context, "", body.failure);
  const answer = await api.call("acl.auth-method.update", { params: { name }, body: body.value });
  return showMethod(context, answer, "Error updating ACL auth method: ");
}
