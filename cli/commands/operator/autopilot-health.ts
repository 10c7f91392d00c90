import { columns } from "#cli/render";
import {
  type Command,
  type Context,
  fail,
  failUsage,
  jsonAndTemplateFlags,
  readAutopilotHealth,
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
  const report = await readAutopilotHealth(context, context.api);
  if (!report.ok) return fail(context, "Error querying Autopilot health: ", report.failure);
  if (wantsFormatted(context)) return showFormatted(context, report.value);
  context.io.out(healthText(JSON.parse(report.value) as Health));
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
