import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { failure, FailureError } from "#core/base";

export const HOST = "127.0.0.1";
/** The distance between the ports of two agents. */
const PORT_STEP = 10;
const PORT_LAST = 65_535;

export interface ClusterSize {
  /** The first region is the authoritative one. */
  readonly regions: readonly string[];
  /** The numbers of servers and clients in each region. */
  readonly servers: number;
  readonly clients: number;
}

export interface AgentPlan {
  readonly name: string;
  readonly region: string;
  readonly role: "server" | "client";
  readonly ports: { readonly http: number; readonly rpc: number; readonly serf: number };
}

/**
 * Returns the folder of a cluster. Its name is derived from the port, so that commands in another terminal can find the
 * cluster.
 */
export function clusterFolder(httpPort: number): string {
  return join(tmpdir(), `drover-cluster-${process.getuid?.() ?? 0}-${httpPort}`);
}

/**
 * Returns a path in the subfolder for secrets, which only the owner may enter. The cluster's folder itself cannot be
 * private, because tasks that run as other users must be able to traverse it.
 */
export function privatePath(folder: string, name = ""): string {
  return join(folder, "private", name);
}

/** Gives each agent three free ports, from `firstPort` upwards. */
export async function planAgents(size: ClusterSize, firstPort: number): Promise<AgentPlan[]> {
  const agents = size.regions.flatMap((region) => agentsOf(region, size));
  const plans: AgentPlan[] = [];
  for (let http = firstPort; plans.length < agents.length; http += PORT_STEP) {
    const ports = { http, rpc: http + 1, serf: http + 2 };
    if (ports.serf > PORT_LAST)
      throw new FailureError(failure("io", `too few ports above ${firstPort} are free`, { hint: "lower -http-port" }));
    if ((await Promise.all(Object.values(ports).map(isFree))).includes(false)) continue;
    plans.push({ ...(agents[plans.length] as Omit<AgentPlan, "ports">), ports });
  }
  return plans;
}

/** Lists the agents of a region. If there are several regions, each name begins with the name of the region. */
function agentsOf(region: string, { regions, servers, clients }: ClusterSize): Omit<AgentPlan, "ports">[] {
  const prefix = regions.length > 1 ? `${region}-` : "";
  const named = (role: AgentPlan["role"], length: number): Omit<AgentPlan, "ports">[] =>
    Array.from({ length }, (_, position) => ({ name: `${prefix}${role}-${position + 1}`, region, role }));
  return [...named("server", servers), ...named("client", clients)];
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const probe = createServer().once("error", () => resolve(false));
    probe.listen(port, HOST, () => probe.close(() => resolve(true)));
  });
}
