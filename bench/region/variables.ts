/**
 * Compares durable writes to three Drover servers with those to three members of etcd. As in `etcdctl check perf
 * --load=xl`, 1,000 clients with one connection each write 1 KiB to new keys. Both systems get the requests at their
 * leader, in their native protocol.
 */
import { deepStrictEqual } from "node:assert";
import { randomBytes, randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { report } from "../ratio.ts";
import { cpuMeter, sum } from "../usage.ts";
import { type Etcd, etcdVersion, keyCount, withEtcd } from "./etcd.ts";
import { type Servers, withServers } from "./servers.ts";
import { EtcdPuts, openWriter, VariablePuts, type Writer } from "./writers.ts";

/** This gives Drover the default election timeout of etcd, which is one second. */
const CONFIG = "server { raft_multiplier = 2 }";
const CLIENTS = 1000;
const VALUE = randomBytes(768).toString("base64");
const PAIRS = 9;
const SLICE_MS = 1000;
/** The number of writes before the measurement, to warm up the JIT compiler in the servers. */
const WARM_UP_WRITES = 20_000;
/** The pause after each slice. It lets followers catch up, so that they do not slow down the other system's slice. */
const PAUSE_MS = 200;

interface System {
  readonly pids: readonly number[];
  readonly clients: readonly Writer[];
  confirmed: number;
}

interface Slice {
  readonly perSecond: number;
  readonly serversCpuMs: number;
  readonly clientsCpuMs: number;
}

export async function regionVariables(): Promise<boolean> {
  const version = etcdVersion();
  if (version) return withEtcd((etcd) => withServers(CONFIG, (servers) => compare(servers, etcd, version)));
  process.stdout.write("missed  the comparison needs the program etcd; on Debian, install the package etcd-server\n");
  return false;
}

async function compare(servers: Servers, members: Etcd, version: string): Promise<boolean> {
  const pids = servers.map(({ agent }) => agent.pid);
  const drover = await warmUp(pids, () => openWriter(servers[0].address, new VariablePuts()));
  const etcd = await warmUp(members.pids, () => openWriter(members.leaderUrl, new EtcdPuts()));
  const ours: Slice[] = [];
  const theirs: Slice[] = [];
  for (let pair = 0; pair < PAIRS; pair++) {
    ours.push(await slice(drover, SLICE_MS));
    theirs.push(await slice(etcd, SLICE_MS));
  }
  const stored = [(await servers[0].agent.call<unknown[]>("/v1/vars")).length, await keyCount(members)];
  deepStrictEqual(stored, [drover.confirmed, etcd.confirmed]);
  describe("Drover, JSON over HTTP/1.1", ours);
  describe(`etcd ${version}, gRPC`, theirs);
  const values = ours.map(({ perSecond }, pair) => perSecond / (theirs[pair] as Slice).perSecond);
  return report({ name: "variable writes/s ÷ writes/s of etcd", values, atLeast: 1 });
}

function describe(name: string, slices: readonly Slice[]): void {
  report({ name: `${name}: writes/s`, values: slices.map((each) => each.perSecond) });
  report({ name: `${name}: CPU ms per write in the servers`, values: slices.map((each) => each.serversCpuMs) });
  report({ name: `${name}: CPU ms per write in the clients`, values: slices.map((each) => each.clientsCpuMs) });
}

async function slice(system: System, durationMs: number): Promise<Slice> {
  const { pids, clients } = system;
  const [serversMs, clientsMs] = [cpuMeter(pids), cpuMeter([process.pid])];
  const beganMs = performance.now();
  let writes = 0;
  await Promise.all(
    clients.map(async (write) => {
      for (; performance.now() - beganMs < durationMs; writes++) await write(randomUUID(), VALUE);
    }),
  );
  const perSecond = (writes * 1000) / (performance.now() - beganMs);
  system.confirmed += writes;
  await sleep(PAUSE_MS);
  return { perSecond, serversCpuMs: sum(serversMs()) / writes, clientsCpuMs: sum(clientsMs()) / writes };
}

async function warmUp(pids: readonly number[], open: () => Promise<Writer>): Promise<System> {
  const clients: Writer[] = [];
  // Connect in batches, because a thousand connections at once would overflow the server's accept queue.
  while (clients.length < CLIENTS)
    clients.push(...(await Promise.all(Array.from({ length: 100 }, () => open().then(writeOnce)))));
  const system = { pids, clients, confirmed: CLIENTS };
  while (system.confirmed < WARM_UP_WRITES) await slice(system, SLICE_MS);
  return system;
}

async function writeOnce(write: Writer): Promise<Writer> {
  await write(randomUUID(), VALUE);
  return write;
}
