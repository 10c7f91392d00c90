/**
 * Compares the commits per second of three servers with the writes per second of a plain log. Three plain logs run at
 * once, so that they share the disk as the servers do. Each server is a process with the real log and the real streams,
 * but its state machine does nothing. Bare replication in the same processes shows how much the machine allows.
 */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { freeTcpPorts } from "#test/support";
import { withDataFolder } from "../data-folder.ts";
import { report } from "../ratio.ts";
import { sum } from "../usage.ts";
import type { Order } from "./commit-server.ts";

const PROGRAM = new URL("./commit-server.js", import.meta.url);
const OUTSTANDING = [64, 512, 4096];
const ROUNDS = 9;
/** The warm-up is long because Node needs thousands of batches before it optimizes code that runs once per batch. */
const WARM_UP_SLICES = 30;

type Measure = (order: Order) => Promise<number>;

export function regionCommits(): Promise<boolean> {
  return withDataFolder(async (folder) => {
    const [barePort, ...ports] = await freeTcpPorts(4);
    const addresses = ports.map((port) => `127.0.0.1:${port}`);
    const servers = addresses.map((own, number) =>
      fork(PROGRAM, [join(folder, String(number)), String(barePort), own, ...addresses]),
    );
    const exits = servers.map((server) => once(server, "exit"));
    const failed = Promise.race(exits).then(() => Promise.reject(new Error("a server of the benchmark has ended")));
    try {
      return await Promise.race([compareAll(servers), failed]);
    } finally {
      for (const server of servers) server.kill("SIGKILL");
      await Promise.all(exits);
    }
  });
}

async function compareAll(servers: readonly ChildProcess[]): Promise<boolean> {
  const answers = (): Promise<number[][]> => Promise.all(servers.map((server) => once(server, "message")));
  const measure: Measure = async (order) => {
    for (const server of servers) server.send(order);
    const rates = (await answers()).map(([rate]) => rate as number);
    return order.log === "plain" ? sum(rates) / servers.length : sum(rates);
  };
  await answers();
  for (let slice = 0; slice < WARM_UP_SLICES; slice++) await measure({ log: "raft", outstanding: 64 });
  let isMet = true;
  for (const outstanding of OUTSTANDING) isMet = (await compare(measure, outstanding)) && isMet;
  return isMet;
}

async function compare(measure: Measure, outstanding: number): Promise<boolean> {
  const plain: number[] = [];
  const bare: number[] = [];
  const raft: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    plain.push(await measure({ log: "plain", outstanding }));
    bare.push(await measure({ log: "bare", outstanding }));
    raft.push(await measure({ log: "raft", outstanding }));
  }
  report({ name: `writes/s of each of three plain logs, ${outstanding} outstanding`, values: plain });
  report({ name: `commits/s of bare replication, ${outstanding} outstanding`, values: bare });
  report({ name: `commits/s of three servers, ${outstanding} outstanding`, values: raft });
  report({ name: `bare replication ÷ three plain logs, ${outstanding} outstanding`, values: ratios(bare, plain) });
  report({ name: `commits/s ÷ bare replication, ${outstanding} outstanding`, values: ratios(raft, bare) });
  const values = ratios(raft, plain);
  return report({ name: `commits/s ÷ three plain logs, ${outstanding} outstanding`, values, atLeast: 0.6 });
}

function ratios(rates: readonly number[], others: readonly number[]): number[] {
  return rates.map((rate, round) => rate / (others[round] as number));
}
