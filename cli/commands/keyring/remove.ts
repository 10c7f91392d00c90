import { failure } from "#core/base";
import { RootKeyMeta } from "#core/model";
import { type Command, type Context, fail, failUsage } from "#cli/shell";

export const command: Command = {
  path: ["operator", "root", "keyring", "remove"],
  summary: "Removes a root encryption key",
  usage: "[options] <key>",
  help: "Removes a key that is no longer active. The beginning of its id is enough.",
  usesApi: true,
  flags: [
    {
      name: "force",
      type: "bool",
      help: "Removes a key that is in use. Its tokens become invalid, and its variables are lost.",
    },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const [wanted = "", extra] = context.args;
  if (wanted === "" || extra !== undefined) return failUsage(context, "This command takes one argument: <key>");
  const keys = await context.api.list("keyring.list", RootKeyMeta);
  if (!keys.ok) return fail(context, "error: ", keys.failure);
  const [key, other] = keys.value.filter(({ keyId }) => keyId.startsWith(wanted));
  if (!key || other) {
    const message = `${other ? "Several encryption keys" : "No encryption key(s)"} with prefix or ID ${JSON.stringify(wanted)} found`;
    const hint = `\`${context.program} operator root keyring list -verbose\` shows the keys`;
    return fail(context, "", failure("not_found", message, { hint }));
  }
  const removed = await context.api.call("keyring.remove", {
    params: { id: key.keyId },
    query: { force: context.flags.bool("force") || undefined },
  });
  if (!removed.ok) return fail(context, "error: ", removed.failure);
  context.io.out(`removed encryption key ${key.keyId}\n`);
  return 0;
}
