import { splitHostAndPort } from "#core/values";
import {
  checksum,
  hostAndPort,
  ID_PREFIX,
  type ListedService,
  registeredCheck,
  type Registration,
} from "./registration.ts";

const REGION = "drover-region";
const DISCOVERED_SERVERS_MAX = 32;

interface AgentPort {
  readonly tag: string;
  readonly advertised: string;
  readonly checked: string;
  readonly checkName: string;
  readonly protocol: "http" | "https" | "tcp";
}

/** The server or the client of an agent, as it appears in Consul. */
export interface AgentRole {
  readonly role: "server" | "client";
  readonly region: string;
  readonly serviceName: string;
  readonly tags: readonly string[];
  readonly ports: readonly AgentPort[];
  readonly failuresBeforeWarning: number | undefined;
  readonly failuresBeforeCritical: number | undefined;
}

export function agentRegistrations({ role, ports, ...agent }: AgentRole): Registration[] {
  return ports.map(({ tag, advertised, checked, checkName, protocol }) => {
    const ID = `${ID_PREFIX}${role}-${checksum([agent.region, advertised])}-${tag}`;
    const check = registeredCheck(ID, {
      Name: checkName,
      Interval: "10s",
      Timeout: "5s",
      FailuresBeforeWarning: agent.failuresBeforeWarning,
      FailuresBeforeCritical: agent.failuresBeforeCritical,
      // The certificate of an agent names its role and region instead of its address, so Consul cannot verify it.
      TLSSkipVerify: protocol === "https",
      ...(protocol === "tcp" ? { TCP: checked } : { HTTP: `${protocol}://${checked}/v1/agent/health?type=${role}` }),
    });
    const place = splitHostAndPort(advertised, 0);
    return {
      ID,
      Name: agent.serviceName,
      ...place,
      Tags: [tag, ...agent.tags],
      Meta: { [REGION]: agent.region },
      Checks: [check],
    };
  });
}

/**
 * Returns the addresses of a region's servers. They are recognised by their service id, because a job can imitate the
 * name, tags and metadata of a server, but not its id.
 */
export function serverAddressesIn(instances: readonly ListedService[], region: string, tag: "rpc" | "serf"): string[] {
  return instances
    .filter(
      ({ ID, Meta }) => ID.startsWith(`${ID_PREFIX}server-`) && ID.endsWith(`-${tag}`) && Meta?.[REGION] === region,
    )
    .slice(0, DISCOVERED_SERVERS_MAX)
    .map(({ Address, Port }) => hostAndPort(Address, Port));
}
