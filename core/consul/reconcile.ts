import { checksum, ID_PREFIX, type ListedService, type Registration } from "./registration.ts";

const AGENT = "drover-agent";
const NODE = "drover-node";
const REVISION = "drover-revision";
const LOGIN = "drover-login";

/**
 * Identifies the Drover agent that registers a service, because several Drover agents may share a Consul agent. A match
 * of either field is enough: an agent that has lost its state keeps its name, and a renamed agent keeps its node id.
 */
export interface Registrant {
  readonly agent: string;
  /** Empty if the agent has no client. */
  readonly nodeId: string;
}

export function isOwnedBy(service: ListedService, { agent, nodeId }: Registrant): boolean {
  return service.ID.startsWith(ID_PREFIX) && (service.Meta?.[AGENT] === agent || nodeIdOf(service) === nodeId);
}

export function nodeIdOf({ ID, Meta }: ListedService): string | undefined {
  return (ID.startsWith(ID_PREFIX) && Meta?.[NODE]) || undefined;
}

/** Whether two copies of a service stem from the same registration. */
export function isSameRevision(one: ListedService, other: ListedService): boolean {
  return [REVISION, LOGIN].every((name) => one.Meta?.[name] === other.Meta?.[name]);
}

export function allocIdOf(serviceId: string): string | undefined {
  return /^_drover-task-([\da-f-]{36})-/.exec(serviceId)?.[1];
}

/**
 * Returns the registration to send, or undefined if the service in Consul already matches `wanted`. The Consul agent
 * syncs a service to the catalogue with the token that registered it, so a new token also requires a new registration.
 */
export function repairOf(
  wanted: Registration,
  listed: ListedService | undefined,
  by: Registrant & { readonly accessorId: string; readonly isForced: boolean },
): Registration | undefined {
  const marks = {
    [AGENT]: by.agent,
    [NODE]: by.nodeId,
    [REVISION]: checksum(wanted),
    [LOGIN]: checksum(by.accessorId),
  };
  const keepsTags = wanted["EnableTagOverride"] === true && listed?.Meta?.[REVISION] === marks[REVISION];
  // Pass on the current status of each check. Otherwise registering a service again, for example when a canary is
  // promoted, would reset its checks to critical.
  const statuses = new Map(listed?.Checks?.map(({ CheckID, Status }) => [CheckID, { Status }]));
  const registration = {
    ...wanted,
    Tags: keepsTags ? (listed.Tags ?? []) : wanted.Tags,
    Meta: { "external-source": "nomad", ...wanted.Meta, ...marks },
    Checks: wanted.Checks.map((check) => ({ ...check, ...statuses.get(check.CheckID) })),
  };
  const hasChecks = wanted.Checks.every(({ CheckID }) => statuses.has(CheckID));
  return listed && hasChecks && !by.isForced && matches(registration, listed) ? undefined : registration;
}

function matches(wanted: Registration, listed: ListedService): boolean {
  return (
    wanted.Address === listed.Address &&
    wanted.Port === (listed.Port || 0) &&
    JSON.stringify(wanted.Tags) === JSON.stringify(listed.Tags ?? []) &&
    Object.entries(wanted.Meta).every(([name, value]) => listed.Meta?.[name] === value)
  );
}
