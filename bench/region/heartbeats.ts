import { setTimeout as sleep } from "node:timers/promises";
import { Crowd } from "#test/clients";
import { report } from "../ratio.ts";
import { cpuMeter, sum } from "../usage.ts";
import { readyNodes, type Servers, withServers } from "./servers.ts";

const NODES = 10_000;
const HEARTBEAT_MS = 10_000;
const ROUNDS = 5;
const ROUND_MS = 4000;
/** Raises the limit on heartbeats. With the default limit, each of 10,000 nodes would send one only every 200 s. */
const CONFIG = `server {
  max_heartbeats_per_second = 1000
  raft_multiplier = 5
}`;

/** Measures the processor time that three servers need for idle nodes, which are spread evenly over them. */
export function regionHeartbeats(): Promise<boolean> {
  return withServers(CONFIG, async (servers) => {
    const addresses = servers.map((server) => server.rpcAddress);
    const crowd = await Crowd.join({ servers: addresses, count: NODES, heartbeatMs: HEARTBEAT_MS });
    try {
      await sleep(HEARTBEAT_MS);
      return await measure(servers, crowd);
    } finally {
      crowd.leave();
    }
  });
}

async function measure(servers: Servers, { totals }: Crowd): Promise<boolean> {
  const percents: number[][] = [];
  const rates: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const [beganMs, before] = [performance.now(), totals.heartbeats];
    const cpuMs = cpuMeter(servers.map(({ agent }) => agent.pid));
    await sleep(ROUND_MS);
    const elapsedMs = performance.now() - beganMs;
    percents.push(cpuMs().map((usedMs) => (100 * usedMs) / elapsedMs));
    rates.push(((totals.heartbeats - before) * 1000) / elapsedMs);
  }
  const name = `% of a core for the heartbeats of ${NODES} nodes`;
  return [
    report({ name: "heartbeats/s", values: rates, atLeast: 950 }),
    report({ name: `${name}, busiest server`, values: percents.map((each) => Math.max(...each)), atMost: 10 }),
    report({ name: `${name}, three servers together`, values: percents.map(sum) }),
    report({ name: "nodes that are ready", values: [await readyNodes(servers[0])], atLeast: NODES }),
  ].every(Boolean);
}
