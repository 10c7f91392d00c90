import { consulSetup } from "#cli/setup";
import { type Command, failUsage, hint } from "#cli/shell";
import { runSetup, setupFlags } from "./run-setup.ts";

const IDENTITIES_HINT =
  'workloads log in only with an identity; add service_identity { aud = ["consul.io"] } for services and task_identity { aud = ["consul.io"] } for templates to the consul block of the servers';

export const command: Command = {
  path: ["setup", "consul"],
  summary: "Setup a Consul cluster for Nomad integration",
  usage: "[options]",
  help: `Lets tasks log in to Consul with an identity for the audience consul.io. Tasks of the
default namespace may then read all keys, nodes and services. Existing objects are
not changed. The command reads CONSUL_HTTP_ADDR and CONSUL_HTTP_TOKEN.

To give every workload such an identity, add the blocks service_identity and
task_identity to the consul block of the servers.`,
  usesApi: true,
  flags: [
    ...setupFlags,
    { name: "check", type: "bool", help: "Only lists what is missing, and exits with 1 if anything is." },
  ],
  async run(context) {
    if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
    const code = await runSetup(context, (keys) => consulSetup(context.env, keys));
    if (code === 0 && !context.flags.bool("destroy")) hint(context, IDENTITIES_HINT);
    return code;
  },
};
