import type { ApiClient } from "#core/api";
import { ok, type Result } from "#core/base";
import { type AgentMember, AuthorityView, Node, NodeListStub } from "#core/model";
import type { Build, ClientFacts, RegionFacts, ServerFacts } from "#core/upgrade";
import { type Context, readAutopilotHealth } from "#cli/shell";

/** The only release whose servers do not gossip their version. */
const UNTAGGED_VERSION = "0.1.0";
const [VERSION, REVISION] = ["drover.version", "drover.revision"];
const UNKNOWN = "unknown";

interface Health {
  readonly FailureTolerance: number;
  readonly Servers: readonly (Record<"ID" | "Name", string> & Record<"Leader" | "Voter" | "Healthy", boolean>)[];
}

/** Examines a region. The servers may still run the previous release, so this must work with the API of that release. */
export async function readRegion(
  context: Context,
  region: string,
  members: readonly AgentMember[],
): Promise<Result<RegionFacts>> {
  const api = context.api.inRegion(region);
  const [health, clients, newestType, authority] = await Promise.all([
    readAutopilotHealth(context, api),
    readClients(api),
    readNewestEntryType(api),
    api.read("authority.read", AuthorityView),
  ]);
  if (!health.ok) return health;
  if (!clients.ok) return clients;
  if (!newestType.ok) return newestType;
  if (!authority.ok) return authority;
  const { Servers, FailureTolerance } = JSON.parse(health.value) as Health;
  return ok({
    servers: Servers.map((server) => serverOf(server, members)),
    clients: clients.value,
    failureTolerance: FailureTolerance,
    newestEntryType: newestType.value,
    isAuthority: authority.value.authoritativeRegion === region,
  });
}

function serverOf(
  { ID, Name, Leader, Voter, Healthy }: Health["Servers"][number],
  members: readonly AgentMember[],
): ServerFacts {
  const tags = members.find((member) => member.tags?.["id"] === ID)?.tags;
  const version = tags ? (tags["drover_version"] ?? UNTAGGED_VERSION) : UNKNOWN;
  return {
    name: Name,
    version,
    revision: tags?.["revision"] ?? "",
    isLeader: Leader,
    isVoter: Voter,
    isHealthy: Healthy,
  };
}

async function readNewestEntryType(api: ApiClient): Promise<Result<number>> {
  const answer = await api.call("operator.entryTypes");
  if (answer.ok) return ok((JSON.parse(answer.value.body) as { NewestEntryType: number }).NewestEntryType);
  // Only a leader of release 0.1.0 lacks the endpoint, and it would have stopped at an entry of a newer type.
  return answer.failure.code === "not_found" ? ok(0) : answer;
}

/**
 * The list of nodes lacks their attributes. This reads one node, and then lets the servers find all nodes with the same
 * build, so the number of requests grows with the builds and not with the nodes.
 */
async function readClients(api: ApiClient): Promise<Result<ClientFacts[]>> {
  const nodes = await api.list("nodes.list", NodeListStub);
  if (!nodes.ok) return nodes;
  const builds = new Map<string, Build>();
  const clients: ClientFacts[] = [];
  for (const { id, name, status } of nodes.value) {
    const build = builds.has(id) ? ok(builds.get(id) as Build) : await learnBuild(api, id, builds);
    if (!build.ok) return build;
    clients.push({ name, status, ...build.value });
  }
  return ok(clients);
}

async function learnBuild(api: ApiClient, id: string, builds: Map<string, Build>): Promise<Result<Build>> {
  const node = await api.read("node.read", Node, { params: { id } });
  if (!node.ok) return node;
  const [version, revision] = [VERSION, REVISION].map((name) => node.value.attributes?.[name]);
  const filter = `${hasAttribute(VERSION, version)} and ${hasAttribute(REVISION, revision)}`;
  const alike = await api.list("nodes.list", NodeListStub, { query: { filter } });
  if (!alike.ok) return alike;
  const build = { version: version ?? UNKNOWN, revision: revision ?? "" };
  for (const each of alike.value) builds.set(each.id, build);
  return ok(build);
}

function hasAttribute(name: string, value: string | undefined): string {
  return value === undefined ? `"${name}" not in Attributes` : `Attributes["${name}"] == ${JSON.stringify(value)}`;
}
