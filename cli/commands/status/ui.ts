import { err, ok, type Result } from "#core/base";
import { type Command, type Context, fail, failUsage, launchBrowser } from "#cli/shell";
import { resolveId } from "./resolve.ts";

export const command: Command = {
  path: ["ui"],
  summary: "Open the web UI",
  usage: "[options] [<identifier>]",
  help: "Opens the agent's page in a browser, or that of the job, allocation, node or evaluation whose id begins with the argument.",
  usesApi: true,
  flags: [
    {
      name: "authenticate",
      type: "bool",
      help: "Adds a one-time token that stands for your ACL token to the address.",
    },
    { name: "show-url", type: "bool", help: "Only prints the address." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { address, args, api, flags, io, namespace } = context;
  if (args.length > 1) return failUsage(context, "This command takes no or one optional argument: <identifier>");
  if (!/^https?:\/\//.test(address) || !URL.canParse(address))
    return failUsage(context, `A browser cannot open ${address}; set -address to an HTTP address`);
  const page = args[0] === undefined ? ok("") : await pageOf(context, args[0]);
  if (!page.ok) return fail(context, "", page.failure);
  const url = new URL(address + page.value);
  if (namespace !== "") url.searchParams.set("namespace", namespace);
  if (flags.bool("authenticate")) {
    const created = await api.call("acl.onetime.create");
    if (!created.ok) return fail(context, "Could not get one-time token: ", created.failure);
    const { OneTimeToken } = JSON.parse(created.value.body) as { OneTimeToken: { OneTimeSecretID: string } };
    url.searchParams.set("ott", OneTimeToken.OneTimeSecretID);
  }
  const shown = url.href.replace(/\/$/, "");
  io.out(flags.bool("show-url") ? `URL for web UI: ${shown}\n` : `Opening URL ${JSON.stringify(shown)}\n`);
  if (!flags.bool("show-url")) launchBrowser(context, url);
  return 0;
}

async function pageOf(context: Context, wanted: string): Promise<Result<string>> {
  const found = await resolveId(context, wanted);
  if (!found.ok) return found;
  const { kind, ids } = found.value;
  if (ids.length > 1)
    return err("invalid", `Multiple matches found for id ${JSON.stringify(wanted)}\n\n${ids.join("\n")}`);
  const starts = { jobs: "jobs/", allocs: "allocations/", nodes: "clients/", evals: "evaluations?currentEval=" };
  return ok(`/ui/${starts[kind]}${encodeURIComponent(ids[0] ?? "")}`);
}
