import { failureOfResponse } from "#core/api";
import { columns } from "#cli/render";
import {
  type Command,
  type Context,
  fail,
  failUsage,
  jsonAndTemplateFlags,
  showFormatted,
  wantsFormatted,
} from "#cli/shell";

export const command: Command = {
  path: ["operator", "autopilot", "health"],
  summary: "Display the health of the servers",
  usage: "[options]",
  help: "Shows which servers keep up with the leader, and how many more of them may fail.",
  usesApi: true,
  flags: jsonAndTemplateFlags,
  run,
};

async function run(context: Context): Promise<number> {
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  const prefix = "Error querying Autopilot health: ";
  const answer = await context.send("GET", context.api.pathOf("autopilot.health", {}), undefined);
  if (!answer.ok) return fail(context, prefix, answer.failure);
  const { status, body } = answer.value;
  // If the region is unhealthy, the status is 429, but the body still holds the report.
  if (![200, 429].includes(status) || !body.startsWith("{"))
    return fail(context, prefix, failureOfResponse(answer.value));
  if (wantsFormatted(context)) return showFormatted(context, body);
  context.io.out(healthText(JSON.parse(body) as Health));
  return 0;
}

interface Health {
  readonly Healthy: boolean;
  readonly FailureTolerance: number;
  readonly Leader: string;
  readonly Voters: readonly string[];
  readonly Servers: readonly Readonly<Record<string, string | number | boolean>>[];
}

const FIELDS = "ID Name Address SerfStatus Version Leader Voter Healthy LastContact LastTerm LastIndex".split(" ");

function healthText({ Healthy, FailureTolerance, Leader, Voters, Servers }: Health): string {
  const rows = Servers.map((server) => [
    ...FIELDS.map((field) => server[field] ?? ""),
    String(server["StableSince"]).replace("T", " ").replace("Z", " +0000 UTC"),
  ]);
  const summary = `Healthy: ${Healthy}\nFailureTolerance: ${FailureTolerance}\nLeader: ${Leader}`;
  return `${summary}\nVoters:\n\t${Voters.join("\n\t")}\nServers:\n${columns([[...FIELDS, "StableSince"], ...rows])}\n\n`;
}
