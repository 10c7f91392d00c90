import { type RegionServer, ServerRegion } from "#test/support";
import { withDataFolder } from "../data-folder.ts";

/** Turns off the connection limits per address, because all callers in a benchmark have the same address. */
const NO_LIMITS = `limits {
  http_max_conns_per_client = 0
  rpc_max_conns_per_client = 0
}`;

export type Servers = readonly [leader: RegionServer, ...followers: RegionServer[]];

/** Runs `work` with three real servers. If it fails, their logs are printed. */
export function withServers<T>(config: string, work: (servers: Servers) => Promise<T>): Promise<T> {
  return withDataFolder(async (folder) => {
    const region = await ServerRegion.start({ config: `${NO_LIMITS}\n${config}`, folder });
    try {
      return await work([await region.leader(), ...(await region.followers())]);
    } catch (error) {
      for (const { name, agent } of region.servers) process.stderr.write(`${name}:\n${agent.output.slice(-4000)}\n`);
      throw error;
    } finally {
      await region.close();
    }
  });
}

export async function termOf({ agent }: RegionServer): Promise<number> {
  const self = await agent.call<{ stats: { raft: { term: string } } }>("/v1/agent/self");
  return Number(self.stats.raft.term);
}

export async function readyNodes({ agent }: RegionServer): Promise<number> {
  const nodes = await agent.call<{ Status: string }[]>("/v1/nodes");
  return nodes.filter((node) => node.Status === "ready").length;
}
