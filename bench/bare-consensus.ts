import { join } from "node:path";
import { ok, orThrow, type Result } from "#core/base";
import { type Applied, persist } from "#core/fsm";
import { bootstrap, configurationOf, defaultLimits, type Message, Raft, timingOf } from "#core/raft";
import { Store } from "#core/store";
import { systemClock, systemRandom, systemTimers } from "#cli/platform";
import { Consensus, type Machine, Replication, type Written } from "#server/consensus";
import { bootstrapBatch, openLog, SEGMENT_BYTES } from "#server/log";
import { SnapshotFolder } from "#server/snapshot";

export const ENTRY_BYTES = 256;
export const CLUSTER_ID = "bench";
/** A value of `raft_snapshot_threshold` that suits a region with as many writes as these benchmarks make. */
const SNAPSHOT_THRESHOLD = 65_536;

export type Write = () => Promise<Result<Written>>;

/** The addresses of the servers also serve as their ids. */
interface Cluster {
  readonly own: string;
  readonly addresses: readonly string[];
  readonly send: (message: Message) => void;
}

const alone: Cluster = { own: "bench", addresses: ["bench"], send: () => undefined };
const logger = { log: () => undefined, child: () => logger };

function stop(reason: { readonly message: string }): never {
  throw new Error(reason.message);
}

export function idleMachine(): Machine {
  const nothing: Applied = { changes: { index: 0, rows: [], allocations: [] }, outcome: ok({}) };
  return { store: new Store(), apply: () => nothing };
}

/** Starts consensus with its log and its snapshots, but without the other parts of a server. */
export async function openConsensus(
  folder: string,
  machine: Machine,
  { own, addresses, send } = alone,
): Promise<{ readonly consensus: Consensus; readonly close: () => Promise<void> }> {
  let durable: Consensus["durable"];
  const { log } = await openLog({
    folder: join(folder, "raft"),
    identity: { clusterId: CLUSTER_ID, serverId: own, incarnation: 1 },
    segmentBytes: SEGMENT_BYTES,
    snapshotIndex: 0,
    listener: { durable: (epoch, index, term) => durable(epoch, index, term), fatal: stop, lowSpace: () => undefined },
  }).then(orThrow);
  const state = bootstrap(configurationOf(addresses.map((address) => ({ id: address, address, suffrage: "voter" }))));
  await new Promise((resolve) => {
    durable = resolve;
    log.append(bootstrapBatch(state));
  });
  const raft = new Raft({ id: own, timing: timingOf(1), random: systemRandom, ...defaultLimits }, state);
  const snapshots = new SnapshotFolder(join(folder, "snapshots"), systemClock);
  const replication = new Replication({ send, folder: snapshots, replaceStore: () => undefined, logger });
  const platform = { clock: systemClock, timers: systemTimers, random: systemRandom, afterInput: setImmediate };
  const ports = { ...platform, log, snapshots, replication, freeze: persist, logger, stop };
  const consensus = new Consensus(raft, machine, ports, { snapshotThreshold: SNAPSHOT_THRESHOLD });
  durable = (epoch, index, term) => consensus.durable(epoch, index, term);
  consensus.start();
  return { consensus, close: () => consensus.stop().then(() => log.close()) };
}

export function entryWrites(consensus: Consensus): Write {
  const entry = new Uint8Array(ENTRY_BYTES).fill(7);
  return () => consensus.proposeEntry(entry);
}

/** Returns the number of writes per second with `outstanding` concurrent clients. */
export async function writeRate(write: Write, outstanding: number, sliceMs: number): Promise<number> {
  const beganMs = performance.now();
  let entries = 0;
  const client = async (): Promise<void> => {
    for (; performance.now() - beganMs < sliceMs; entries++) orThrow(await write());
  };
  await Promise.all(Array.from({ length: outstanding }, client));
  return (entries * 1000) / (performance.now() - beganMs);
}
