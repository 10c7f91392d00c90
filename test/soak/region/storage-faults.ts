import assert from "node:assert/strict";
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { segmentName } from "#core/log";
import { type RegionServer, until } from "#test/support";
import { oneOf } from "./choices.ts";
import { LoopDisk } from "./loop-disk.ts";
import { checkNoWrites, cutsBetween } from "./partitions.ts";
import { ask } from "./requests.ts";
import { readStored } from "./stored-state.ts";
import type { Testbed } from "./testbed.ts";

const SEGMENT = /\d{12}\.wal$/;
const ABSTAINS = /does not vote until a leader has repaired it/;
/** The files in which bits are flipped: segments, snapshots, the term and vote, and all others. */
const FILE_KINDS = [SEGMENT, /\.snap$/, /\.slots$/, /^(?!raft|snapshots)/];

/** Fills the disk of one server. The region must still accept writes, even if that server is the leader. */
export async function fillDisk(testbed: Testbed, round: number): Promise<void> {
  const { region, random, load } = testbed;
  const server = round % 2 === 0 ? await region.leader() : oneOf(random, await region.followers());
  const disk = new LoopDisk(server.dataDir);
  const isFull = (): boolean => server.agent.output.match(/is full:|has room again/g)?.at(-1) === "is full:";
  // The same variable is overwritten, which uses up the prepared segments without making the state large.
  const writeLarge = () => ask(server, "/v1/var/large", { Items: { text: "x".repeat(60_000) } });
  testbed.note("full disks", server);
  await disk.fill();
  await until("the server reports its full disk", () => Promise.all([1, 2, 3, 4].map(writeLarge)).then(isFull));
  for (const each of region.servers) await load.write([each]);
  disk.free();
  await until("the server notices the free space", () => !isFull());
  await testbed.recovered();
}

/** Makes the disk of the leader hang. The other servers must take over and accept writes in the meantime. */
export async function freezeDisk(testbed: Testbed): Promise<void> {
  const server = await testbed.region.leader();
  testbed.note("hanging disks of leaders", server);
  await new LoopDisk(server.dataDir).whileFrozen(() => {
    testbed.load.burst();
    return testbed.load.write(testbed.except(server));
  });
  await testbed.recovered();
}

/**
 * Makes the disk of one server read-only. The server must stop, say why, and refuse to start until the disk works
 * again.
 */
export async function makeDiskReadOnly(testbed: Testbed): Promise<void> {
  const server = await testbed.victim();
  const disk = new LoopDisk(server.dataDir);
  testbed.note("read-only disks", server);
  testbed.load.burst();
  await disk.makeReadOnly();
  await testbed.load.write(testbed.except(server));
  await until("the server stops and names the error", () => !server.isAlive && /EROFS|EIO/.test(server.agent.output));
  assert.notEqual(await server.agent.stop(), 0, "the exit code hides the storage error");
  await assert.rejects(server.start(), /read-only/);
  await disk.makeWritable();
  await server.start();
  await testbed.recovered();
}

/**
 * Flips a bit in a file of one server. The server must either recover with the help of its peers, or refuse to start
 * and say where the damage is.
 */
export async function flipBit(testbed: Testbed): Promise<void> {
  const { random } = testbed;
  const server = await testbed.victim();
  await testbed.kill(server);
  const kinds = FILE_KINDS.map((kind) => filesOf(server, kind)).filter((paths) => paths.length > 0);
  const path = oneOf(random, oneOf(random, kinds));
  edit(path, (bytes) => {
    const [offset, bit] = [random.below(bytes.findLastIndex((byte) => byte !== 0) + 1), random.below(8)];
    testbed.note("flipped bits", server, `${path}, byte ${offset}, bit ${bit}`);
    bytes.writeUInt8(bytes.readUInt8(offset) ^ (1 << bit), offset);
  });
  await server.start().catch(({ message }: Error) => {
    assert.ok(message.includes(join(server.dataDir, "server")), `the refusal names no file: ${message}`);
    testbed.note("servers replaced after they refused to start", server, message);
    rmSync(join(server.dataDir, "server"), { recursive: true });
    return server.start();
  });
  await testbed.recovered();
}

/** Leaves the first half of a batch at the end of the log, as a power failure can. The server must still vote. */
export async function tearTail(testbed: Testbed): Promise<void> {
  const server = await testbed.victim();
  await testbed.kill(server);
  const { end, lastBatchOffset } = readStored(server).recovery;
  testbed.note("torn tails", server);
  edit(join(server.dataDir, "server/raft", segmentName(end.sequence)), (bytes) => {
    bytes.copy(bytes, end.offset, lastBatchOffset, (lastBatchOffset + end.offset) >> 1);
  });
  await server.start();
  assert.doesNotMatch(server.agent.output, ABSTAINS, "a torn write was taken for damage");
  await testbed.recovered();
}

/**
 * Replicates a write to only two servers. One of them dies, and the other finds the entry damaged. If the damaged
 * server voted or led now, it would form a majority with the third server, and the write would be lost.
 */
export async function damageLastCopy(testbed: Testbed): Promise<void> {
  const { region, network, load } = testbed;
  const intact = await region.leader();
  const [damaged, behind] = testbed.except(intact) as [RegionServer, RegionServer];
  await network.cut(cutsBetween(behind, [intact, damaged]));
  const path = await load.write([intact]);
  await load.write([intact]);
  await testbed.kill(intact, damaged);
  const { entries, snapshotIndex } = readStored(damaged);
  const isOnlyInLog = entries.some(({ index, data }) => index > snapshotIndex && Buffer.from(data).includes(path));
  for (const segment of isOnlyInLog ? filesOf(damaged, SEGMENT) : [])
    edit(segment, (bytes) => bytes.includes(path) && bytes.write("K", bytes.indexOf(path)));
  await network.heal();
  await damaged.start();
  if (isOnlyInLog) {
    testbed.note("damaged logs without an intact majority", damaged, path);
    assert.match(damaged.agent.output, ABSTAINS);
    await checkNoWrites(testbed, "a server with a damaged log took part in an election");
  }
  await intact.start();
  await testbed.recovered();
}

function filesOf({ dataDir }: RegionServer, pattern: RegExp): string[] {
  const folder = join(dataDir, "server");
  const names = readdirSync(folder, { recursive: true, encoding: "utf8" }).filter((name) => pattern.test(name));
  return names.map((name) => join(folder, name)).filter((path) => statSync(path).isFile() && statSync(path).size > 0);
}

function edit(path: string, change: (bytes: Buffer) => void): void {
  const bytes = readFileSync(path);
  change(bytes);
  writeFileSync(path, bytes);
}
