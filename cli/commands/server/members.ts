import { columns } from "#cli/render";
import {
  type Command,
  type Context,
  fail,
  failUsage,
  jsonAndTemplateFlags,
  showFormatted,
  wantsFormatted,
  uiHint,
} from "#cli/shell";

export const command: Command = {
  path: ["server", "members"],
  aliases: [["server-members"]],
  summary: "Display a list of known servers and their status",
  usage: "[options]",
  help: "Lists the servers that this server knows through gossip. It also works while the region has no leader.",
  usesApi: true,
  flags: [
    { name: "detailed", type: "bool", help: "The same as -verbose." },
    { name: "verbose", type: "bool", help: "Also shows the tags of each server." },
    ...jsonAndTemplateFlags,
  ],
  run,
};

async function run(context: Context): Promise<number> {
  if (context.args.length > 0) return failUsage(context, "This command takes no arguments");
  const { api, flags, io } = context;
  const answer = await api.call("agent.members");
  if (!answer.ok) return fail(context, "Error querying servers: ", answer.failure);
  const members = (JSON.parse(answer.value.body) as { Members: Member[] }).Members;
  members.sort((left, right) => left.Name.localeCompare(right.Name));
  if (wantsFormatted(context)) return showFormatted(context, JSON.stringify(members));
  const leader = await api.call("status.leader");
  const address = leader.ok ? (JSON.parse(leader.value.body) as string) : "";
  io.out(`${table(members, address, flags.bool("verbose") || flags.bool("detailed"))}\n`);
  if (!leader.ok) return fail(context, "Error determining leaders: ", leader.failure);
  await uiHint(context, "View and manage Nomad servers", "servers");
  return 0;
}

interface Member {
  readonly Name: string;
  readonly Addr: string;
  readonly Port: number;
  readonly Status: string;
  readonly ProtocolCur: number;
  readonly Tags: Readonly<Record<string, string>>;
}

function table(members: readonly Member[], leaderAddress: string, isVerbose: boolean): string {
  const extra = (cell: string): string[] => (isVerbose ? [cell] : []);
  const rows = members.map(({ Name, Addr, Port, Status, ProtocolCur, Tags }) => {
    const isLeader = leaderAddress.replace(/[[\]]/g, "") === `${Tags["rpc_addr"]}:${Tags["port"]}`;
    const details = ["raft_vsn", "build", "dc", "region"].map((name) => Tags[name] ?? "");
    const tags = Object.entries(Tags).map((pair) => pair.join("="));
    return [Name, Addr, Port, Status, isLeader, ...extra(String(ProtocolCur)), ...details, ...extra(tags.join(","))];
  });
  const titles = ["Name", "Address", "Port", "Status", "Leader", ...extra("Protocol"), "Raft Version", "Build"];
  return columns([[...titles, "Datacenter", "Region", ...extra("Tags")], ...rows]);
}
