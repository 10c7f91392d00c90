import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { failure, FailureError } from "#core/base";

export const HOST = "127.0.0.1";
/** The distance between the ports of two agents. */
const PORT_STEP = 10;
const PORT_LAST = 65_535;

export interface ClusterSize {
  readonly servers: number;
  readonly clients: number;
}

export interface AgentPlan {
  readonly name: string;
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
export async function planAgents({ servers, clients }: ClusterSize, firstPort: number): Promise<AgentPlan[]> {
  const plans: AgentPlan[] = [];
  for (let http = firstPort; plans.length < servers + clients; http += PORT_STEP) {
    const ports = { http, rpc: http + 1, serf: http + 2 };
    if (ports.serf > PORT_LAST)
      throw new FailureError(failure("io", `too few ports above ${firstPort} are free`, { hint: "lower -http-port" }));
    if ((await Promise.all(Object.values(ports).map(isFree))).includes(false)) continue;
    const number = plans.length + 1;
    if (number <= servers) plans.push({ name: `server-${number}`, role: "server", ports });
    else plans.push({ name: `client-${number - servers}`, role: "client", ports });
  }
  return plans;
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const probe = createServer().once("error", () => resolve(false));
    probe.listen(port, HOST, () => probe.close(() => resolve(true)));
  });
}
