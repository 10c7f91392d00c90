import { product } from "#core/base";
import { Job, JobListStub } from "#core/model";
import { columns } from "#cli/render";
import { vaultSetup } from "#cli/setup";
import { type Command, type Context, fail, failUsage, hint } from "#cli/shell";
import { runSetup, setupFlags } from "./run-setup.ts";

export const command: Command = {
  path: ["setup", "vault"],
  summary: "Setup a Vault cluster for Nomad integration",
  usage: "[options]",
  help: `Lets tasks log in to Vault with an identity for the audience vault.io. A task may then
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
      help: "Checks the region, without contacting Vault: it must publish its keys, and each task\nwith a vault block must have an identity for Vault.",
    },
  ],
  async run(context) {
    const { args, flags, env } = context;
    if (args.length > 0) return failUsage(context, "This command takes no arguments");
    if (flags.bool("check")) return checkRegion(context);
    return runSetup(context, (keys) => vaultSetup(env, keys, flags.text("kv-path")?.replace(/\/$/, "") ?? "secret"));
  },
};

async function checkRegion(context: Context): Promise<number> {
  const { api, io, program } = context;
  const keys = await api.call("openid.keys");
  if (!keys.ok) return fail(context, "Error reading the public keys: ", keys.failure);
  const jobs = await api.list("jobs.list", JobListStub, { query: { namespace: "*" } });
  if (!jobs.ok) return fail(context, "Error listing jobs: ", jobs.failure);
  const rows: string[][] = [];
  for (const { id, namespace } of jobs.value.filter(({ stop, parentId }) => !stop && parentId === "")) {
    const job = await api.read("job.read", Job, { params: { id }, query: { namespace } });
    if (job.ok) rows.push(...tasksWithoutIdentity(job.value));
    else if (job.failure.code !== "not_found") return fail(context, `Error reading job ${id}: `, job.failure);
  }
  const name = program === product.compatibleName ? "Nomad" : product.displayName;
  if (rows.length === 0) io.out(`${name} cluster is ready to use workload identities with Vault.\n`);
  else
    io.out(`These tasks have no identity for Vault:\n${columns([["Namespace", "Job", "Group", "Task"], ...rows])}\n`);
  hint(context, "this version does not run vault blocks; a task logs in to Vault itself, with an identity block");
  return rows.length === 0 ? 0 : 1;
}

function tasksWithoutIdentity(job: Job): string[][] {
  return (job.taskGroups ?? []).flatMap((group) =>
    (group.tasks ?? [])
      .filter(({ vault, identities }) => vault && !identities?.some(({ name }) => name === `vault_${vault.cluster}`))
      .map((task) => [job.namespace, job.id, group.name, task.name]),
  );
}
