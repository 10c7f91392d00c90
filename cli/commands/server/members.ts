import { ok, product, type Result } from "#core/base";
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
  help: "Lists the servers of all regions that this server knows through gossip. It also works while the region has no leader.",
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
  const { Members: members, ServerRegion: own } = JSON.parse(answer.value.body) as {
    Members: Member[];
    ServerRegion: string;
  };
  members.sort((left, right) => left.Name.localeCompare(right.Name));
  if (wantsFormatted(context)) return showFormatted(context, JSON.stringify(members));
  const leaders = await leadersOf(members, context);
  io.out(`${table(shownMembers(members, context), leaders, flags.bool("verbose") || flags.bool("detailed"))}\n`);
  for (const [region, leader] of leaders)
    if (!leader.ok)
      fail(context, `Error determining leaders: ${region === own ? "" : `Region "${region}": `}`, leader.failure);
  if ([...leaders.values()].some((leader) => !leader.ok)) return 1;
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

/** The RPC address of each region's leader. */
type Leaders = ReadonlyMap<string, Result<string>>;

/** Asks each region that has a live server for its leader. */
async function leadersOf(members: readonly Member[], { api }: Context): Promise<Leaders> {
  const regions = new Set(members.filter(({ Status }) => Status === "alive").map(({ Tags }) => Tags["region"] ?? ""));
  const ask = async (region: string): Promise<[string, Result<string>]> => {
    const answer = await api.call("status.leader", { query: { region } });
    return [region, answer.ok ? ok((JSON.parse(answer.value.body) as string).replace(/[[\]]/g, "")) : answer];
  };
  return new Map(await Promise.all([...regions].map(ask)));
}

/** Under the name `nomad`, Drover's own tag is left out, because scripts may rely on Nomad's exact output. */
function shownMembers(members: readonly Member[], { program }: Context): readonly Member[] {
  if (program !== product.compatibleName) return members;
  return members.map(({ Tags: { drover_version: _version, ...Tags }, ...member }) => ({ ...member, Tags }));
}

function table(members: readonly Member[], leaders: Leaders, isVerbose: boolean): string {
  const extra = (cell: string): string[] => (isVerbose ? [cell] : []);
  const rows = members.map(({ Name, Addr, Port, Status, ProtocolCur, Tags }) => {
    const leader = leaders.get(Tags["region"] ?? "");
    const isLeader = leader?.ok === true && leader.value === `${Tags["rpc_addr"]}:${Tags["port"]}`;
    const details = ["raft_vsn", "build", "dc", "region"].map((name) => Tags[name] ?? "");
    const tags = Object.entries(Tags).map((pair) => pair.join("="));
    return [Name, Addr, Port, Status, isLeader, ...extra(String(ProtocolCur)), ...details, ...extra(tags.join(","))];
  });
  const titles = ["Name", "Address", "Port", "Status", "Leader", ...extra("Protocol"), "Raft Version", "Build"];
  return columns([[...titles, "Datacenter", "Region", ...extra("Tags")], ...rows]);
}
