import { product } from "#core/base";
import { AgentMember } from "#core/model";
import { list, ref, struct } from "#core/schema";
import { planUpgrade } from "#core/upgrade";
import { revision } from "#cli/platform";
import {
  type Command,
  type Context,
  fail,
  failUsage,
  jsonAndTemplateFlags,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";
import { readRegion } from "./facts.ts";
import { planText } from "./plan-text.ts";

const EXIT_NOT_READY = 2;

const Members = struct("Members", {
  members: list(
    1,
    ref.of(() => AgentMember),
  ),
});

export const command: Command = {
  path: ["operator", "upgrade", "check"],
  summary: "Checks whether the agents can be upgraded to this version",
  usage: "[options]",
  help: `Run this command with the new program before the upgrade, and again after each server. For every region, or only for
the one that -region names, it shows whether the servers and clients can work together with this program, whether a
server may stop, and whether you can still go back to the previous release. It then lists the steps of the upgrade.

The exit code is 0 if you can proceed, 2 if there are problems, and 1 if the check could not run.`,
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

async function run(context: Context): Promise<number> {
  const { api, args } = context;
  if (args.length > 0) return failUsage(context, "This command takes no arguments");
  const listed = await api.read("agent.members", Members);
  if (!listed.ok) return fail(context, "Error listing the servers: ", listed.failure);
  const members = (listed.value.members ?? []).filter(({ status }) => status !== "left");
  const names = api.region === "" ? new Set(members.flatMap(({ tags }) => tags?.["region"] ?? [])) : [api.region];
  const regions = await Promise.all(
    [...names].toSorted().map(async (name) => [name, await readRegion(context, name, members)] as const),
  );
  const plan = planUpgrade({ version: product.version, revision: revision() }, new Map(regions));
  const exitCode = plan.Ready ? 0 : EXIT_NOT_READY;
  if (wantsFormatted(context)) return (await showFormatted(context, JSON.stringify(plan))) || exitCode;
  context.io.out(`${planText(plan)}\n`);
  return exitCode;
}
