import { product } from "#core/base";
import { vaultSetup } from "#cli/setup";
import { type Command, type Context, fail, failUsage, hint } from "#cli/shell";
import { runSetup, setupFlags } from "./run-setup.ts";

export const command: Command = {
  path: ["setup", "vault"],
  summary: "Setup a Vault cluster for Nomad integration",
  usage: "[options]",
  help: `Lets tasks with a vault block log in to Vault with their identity. A task may then
read the secrets below NAMESPACE/JOB. Existing objects are not changed.
The command reads VAULT_ADDR and VAULT_TOKEN.`,
  usesApi: true,
  flags: [
    ...setupFlags,
    {
      name: "kv-path",
      type: "text",
      value: "path",
      help: "The mount path of the KV version 2 engine. Default secret.",
    },
    {
      name: "check",
      type: "bool",
      help: "Only reports what is missing, and exits with 1 if something is.\nWithout VAULT_TOKEN, it checks only that the region publishes its keys.",
    },
  ],
  async run(context) {
    const { args, flags, env } = context;
    if (args.length > 0) return failUsage(context, "This command takes no arguments");
    if (flags.bool("check") && !env["VAULT_TOKEN"]) return checkRegion(context);
    return runSetup(context, (keys) => vaultSetup(env, keys, flags.text("kv-path")?.replace(/\/$/, "") ?? "secret"));
  },
};

async function checkRegion(context: Context): Promise<number> {
  const { api, io, program } = context;
  const keys = await api.call("openid.keys");
  if (!keys.ok) return fail(context, "Error reading the public keys: ", keys.failure);
  const name = program === product.compatibleName ? "Nomad" : product.displayName;
  io.out(`${name} cluster is ready to use workload identities with Vault.\n`);
  hint(context, "Vault itself was not checked; set VAULT_ADDR and VAULT_TOKEN to see what is missing there");
  return 0;
}
