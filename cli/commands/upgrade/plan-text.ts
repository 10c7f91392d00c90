import type { UpgradePlan } from "#core/upgrade";
import { columns, keyValues } from "#cli/render";

type Region = UpgradePlan["Regions"][number];
type Member = Region["Servers"][number];

const REVISION_LENGTH = 8;
/** The maximum number of clients of one kind that the table names. `-json` lists all of them. */
const NAMES_MAX = 3;

export function planText(plan: UpgradePlan): string {
  const steps = plan.Regions.flatMap(stepsOf).map((step, position) => `${position + 1}. ${step}`);
  const order =
    steps.length === 0 ? "All running agents have this version." : ["Upgrade in this order:", ...steps].join("\n");
  const head = keyValues([
    ["Target Version", buildText(plan)],
    ["Ready", plan.Ready ? "yes" : "no"],
  ]);
  const regions = plan.Regions.map((region) => regionText(region, plan.PreviousVersion));
  return [head, ...regions, plan.Ready ? order : "Solve the problems above, and run this check again."].join("\n\n");
}

function regionText(region: Region, previousVersion: string): string {
  const { Name, FailureTolerance, CanGoBack, Servers, Clients, Problems, Warnings } = region;
  const notes = [...Problems.map((text) => `Problem: ${text}`), ...Warnings.map((text) => `Warning: ${text}`)];
  if (FailureTolerance === null) return [keyValues([["Region", Name]]), ...notes].join("\n");
  const head = keyValues([
    ["Region", Name],
    ["Can Lose a Server", FailureTolerance > 0 ? "yes" : "no"],
    [`Can Go Back to ${previousVersion}`, CanGoBack ? "yes" : "no, the log has entries of a newer type"],
  ]);
  const rows = [...Servers.map((server) => [server.Name, ...cellsOf(server)]), ...clientRows(Clients)];
  return [head, columns([["Name", "Role", "Status", "Version", "Verdict"], ...rows]), ...notes].join("\n");
}

function cellsOf(member: Member): string[] {
  return [member.Role, member.Status, buildText(member), member.Verdict];
}

/** Clients that differ only in their names share a row. */
function clientRows(clients: readonly Member[]): string[][] {
  const kinds = new Map<string, { readonly names: string[]; readonly cells: string[] }>();
  for (const client of clients) {
    const cells = cellsOf(client);
    const kind = kinds.get(cells.join()) ?? { names: [], cells };
    kind.names.push(client.Name);
    kinds.set(cells.join(), kind);
  }
  return [...kinds.values()].map(({ names, cells }) => [namesText(names), ...cells]);
}

function namesText(names: readonly string[]): string {
  const more = names.length > NAMES_MAX ? ` and ${names.length - NAMES_MAX} more` : "";
  return names.toSorted().slice(0, NAMES_MAX).join(", ") + more;
}

function buildText({ Version, Revision }: Pick<Member, "Version" | "Revision">): string {
  return Revision === "" ? Version : `${Version} (${Revision.slice(0, REVISION_LENGTH)})`;
}

function stepsOf({ Name, Servers, Clients }: Region): string[] {
  const isDue = ({ Verdict, Status }: Member): boolean => Verdict !== "current" && Status !== "down";
  const servers = Servers.filter(isDue).map((server) => `Server ${server.Name}`);
  const clients = Clients.filter(isDue).map((client) => client.Name);
  return clients.length === 0 ? servers : [...servers, `The clients of ${Name}: ${namesText(clients)}`];
}
