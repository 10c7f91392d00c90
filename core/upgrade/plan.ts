import type { Result } from "#core/base";
import { previousRelease } from "./previous-release.ts";

export interface Build {
  readonly version: string;
  /** The commit, or an empty string if the agent does not report it. */
  readonly revision: string;
}

export interface ServerFacts extends Build {
  readonly name: string;
  readonly isLeader: boolean;
  readonly isVoter: boolean;
  readonly isHealthy: boolean;
}

export interface ClientFacts extends Build {
  readonly name: string;
  readonly status: string;
}

export interface RegionFacts {
  readonly servers: readonly ServerFacts[];
  readonly clients: readonly ClientFacts[];
  readonly failureTolerance: number;
  readonly newestEntryType: number;
  readonly isAuthority: boolean;
}

interface Member {
  readonly Name: string;
  readonly Role: "leader" | "voter" | "non-voter" | "client";
  readonly Status: string;
  readonly Version: string;
  readonly Revision: string;
  readonly Verdict: "current" | "upgradable" | "incompatible";
}

interface RegionPlan {
  readonly Name: string;
  /** This and `CanGoBack` are null if the region could not be examined. */
  readonly FailureTolerance: number | null;
  readonly CanGoBack: boolean | null;
  /** The servers are in the order in which they should be upgraded. */
  readonly Servers: readonly Member[];
  readonly Clients: readonly Member[];
  /** The reasons not to start or continue the upgrade. */
  readonly Problems: readonly string[];
  readonly Warnings: readonly string[];
}

/** The output of `operator upgrade check -json`. */
export interface UpgradePlan {
  readonly Version: string;
  readonly Revision: string;
  readonly PreviousVersion: string;
  readonly Ready: boolean;
  /** The regions are in the order in which they should be upgraded. */
  readonly Regions: readonly RegionPlan[];
}

/** The leader comes last, so that the region has to change its leader only once. */
const SERVER_ORDER: readonly Member["Role"][] = ["non-voter", "voter", "leader"];
const VOTERS_FOR_TOLERANCE = 3;

export function planUpgrade(target: Build, regions: ReadonlyMap<string, Result<RegionFacts>>): UpgradePlan {
  // The authority comes last, so that it shares no rules that the other regions cannot understand yet.
  const rank = (facts: Result<RegionFacts>): number => Number(facts.ok && facts.value.isAuthority);
  const plans = [...regions]
    .toSorted(([, left], [, right]) => rank(left) - rank(right))
    .map(([name, facts]) =>
      facts.ok ? planRegion(name, facts.value, target) : unexamined(name, facts.failure.message),
    );
  return {
    Version: target.version,
    Revision: target.revision,
    PreviousVersion: previousRelease.version,
    Ready: plans.every(({ Problems }) => Problems.length === 0),
    Regions: plans,
  };
}

function unexamined(name: string, reason: string): RegionPlan {
  const problem = `The region cannot be examined: ${reason}. It needs a leader, and must accept your token.`;
  return {
    Name: name,
    FailureTolerance: null,
    CanGoBack: null,
    Servers: [],
    Clients: [],
    Problems: [problem],
    Warnings: [],
  };
}

function planRegion(name: string, facts: RegionFacts, target: Build): RegionPlan {
  const servers = facts.servers
    .map((server) => memberOf(server, roleOf(server), server.isHealthy ? "healthy" : "unhealthy", target))
    .toSorted((left, right) => SERVER_ORDER.indexOf(left.Role) - SERVER_ORDER.indexOf(right.Role));
  const clients = facts.clients.map((client) => memberOf(client, "client", client.status, target));
  const down = clients.filter(({ Status }) => Status === "down");
  const running = clients.filter(({ Status }) => Status !== "down");
  return {
    Name: name,
    FailureTolerance: facts.failureTolerance,
    CanGoBack: facts.newestEntryType <= previousRelease.entryTypeMax,
    Servers: servers,
    Clients: clients,
    Problems: [...versionProblems([...servers, ...running], target), ...healthProblems(facts)],
    Warnings: [...sizeWarnings(facts), ...downWarnings(down), ...orderWarnings(servers, running)],
  };
}

function roleOf({ isLeader, isVoter }: ServerFacts): Member["Role"] {
  if (isLeader) return "leader";
  return isVoter ? "voter" : "non-voter";
}

function memberOf(agent: ServerFacts | ClientFacts, role: Member["Role"], status: string, target: Build): Member {
  const { name, version, revision } = agent;
  return {
    Name: name,
    Role: role,
    Status: status,
    Version: version,
    Revision: revision,
    Verdict: verdictOf(agent, target),
  };
}

function verdictOf({ version, revision }: Build, target: Build): Member["Verdict"] {
  if (version === target.version && revision === target.revision) return "current";
  return version === target.version || version === previousRelease.version ? "upgradable" : "incompatible";
}

function versionProblems(members: readonly Member[], target: Build): string[] {
  const incompatible = members.filter(({ Verdict }) => Verdict === "incompatible");
  return [...new Set(incompatible.map(({ Version }) => Version))].map(
    (version) =>
      `Version ${version} cannot work together with ${target.version}. If it is older, upgrade to ` +
      `${previousRelease.version} first, one release at a time. If it is newer, run this check with that version.`,
  );
}

function healthProblems({ servers }: RegionFacts): string[] {
  return servers
    .filter(({ isHealthy }) => !isHealthy)
    .map(
      ({ name }) =>
        `Server ${name} is not healthy. Wait for it, repair it or remove it before you stop another server.`,
    );
}

function sizeWarnings({ servers }: RegionFacts): string[] {
  if (servers.filter(({ isVoter }) => isVoter).length >= VOTERS_FOR_TOLERANCE) return [];
  return [
    "The region has fewer than three voters, so it has no leader while one of them restarts. Tasks keep running.",
  ];
}

function downWarnings(down: readonly Member[]): string[] {
  if (down.every(({ Verdict }) => Verdict === "current")) return [];
  return ["Some clients are down. Upgrade them before they return."];
}

function orderWarnings(servers: readonly Member[], clients: readonly Member[]): string[] {
  const isCurrent = ({ Verdict }: Member): boolean => Verdict === "current";
  if (servers.every(isCurrent) || !clients.some(isCurrent)) return [];
  return ["Some clients are newer than some servers, which may refuse them. Upgrade the servers first."];
}
