/**
 * One of the three processes of `commits.ts`. For each `Order` from its parent, it writes for half a second and replies
 * with the number of entries per second.
 */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { orThrow } from "#core/base";
import { systemTimers as timers } from "#cli/platform";
import { Peers, RaftTransport, splitAddress } from "#server/peers";
import { type ByteStream, RpcServer } from "#server/rpc";
import { CLUSTER_ID, ENTRY_BYTES, entryWrites, idleMachine, openConsensus, writeRate } from "../bare-consensus.ts";
import { RawLog } from "../raw-log.ts";
import { BareLeader, followBareLeader } from "./bare-replication.ts";

const SLICE_MS = 500;
const OUTSTANDING_MAX = 4096;

export interface Order {
  readonly log: "plain" | "bare" | "raft";
  readonly outstanding: number;
}

const [folder, barePort, own, ...addresses] = process.argv.slice(2) as [string, string, string, ...string[]];
mkdirSync(folder);
const plain = new RawLog(join(folder, "plain"), ENTRY_BYTES, OUTSTANDING_MAX);
const bare = own === addresses[0] ? new BareLeader(join(folder, "bare"), ENTRY_BYTES, OUTSTANDING_MAX) : undefined;
await bare?.listen(Number(barePort));
const identity = { id: own, address: own, region: "global" };
const peers = new Peers({ identity, clusterId: () => CLUSTER_ID, acceptsPeers: true, keys: () => [], timers });
const transport: RaftTransport = new RaftTransport({
  peers,
  timers,
  incarnation: 1,
  clusterId: () => CLUSTER_ID,
  addressOf: (id) => id,
  receive: (message) => consensus.receive(message),
});
const { consensus } = await openConsensus(folder, idleMachine(), {
  own,
  addresses,
  send: (message) => transport.send(message),
});

const refuse = (stream: ByteStream): void => stream.refuse("this server only runs Raft");
const unused = { nodeStream: refuse, nodeCall: refuse, disk: refuse, http: refuse };
const rpc = new RpcServer({ ...unused, peer: (stream) => void peers.accept(stream), timers, connectionsPerAddress: 0 });
const { host, port } = splitAddress(own);
orThrow(await rpc.listen(host, port));
await consensus.current();

async function carryOut({ log, outstanding }: Order): Promise<number> {
  if (log === "plain") return plain.run(outstanding, SLICE_MS);
  if (log === "bare") return bare?.run(outstanding, SLICE_MS) ?? 0;
  return consensus.leadership.isEstablished ? writeRate(entryWrites(consensus), outstanding, SLICE_MS) : 0;
}

// The first order comes when all processes are ready, so the bare leader is listening by then. Its followers can use
// their plain logs, because the contenders never run at the same time.
if (!bare) process.once("message", () => followBareLeader(plain, Number(barePort)));
process.on("message", (order: Order) => void carryOut(order).then((rate) => process.send?.(rate)));
process.on("disconnect", () => process.exit());
process.send?.(0);
