import assert from "node:assert/strict";
import { closeSync, openSync, readdirSync, readSync, rmSync, statSync, writeSync } from "node:fs";
import { join } from "node:path";
import { segmentName } from "#core/log";
import { type RegionServer, until } from "#test/support";
import { oneOf } from "./choices.ts";
import { LoopDisk } from "./loop-disk.ts";
import { checkNoWrites, cutsBetween } from "./partitions.ts";
import { ask } from "./requests.ts";
import { readStored } from "./stored-state.ts";
import type { Testbed } from "./testbed.ts";

/** The load of a trial fills only the beginning of a segment. */
const USED_BYTES_MAX = 4 * 1024 * 1024;
const ABSTAINS = /does not vote until a leader has repaired it/;
/** The files in which bits are flipped: segments, snapshots, the term and vote, and all others. */
const FILE_KINDS = [/\d{12}\.wal$/, /\.snap$/, /\.slots$/, /^(?!raft|snapshots)/];

/** The region must accept writes even if the server with the full disk becomes its leader. */
export async function fillDisk(testbed: Testbed): Promise<void> {
  const server = await testbed.victim();
  const disk = new LoopDisk(server.dataDir);
  // A start uses up a prepared segment, which would otherwise take 64 MiB of writes.
  await testbed.kill(server);
  for (const path of filesOf(server, /spare-\d\.wal$/)) rmSync(path);
  testbed.note("full disks", server);
  await disk.fillAlmost();
  await server.start();
  await until("the server reports its full disk", () => server.agent.output.includes("is full"));
  // The server may need the last free space for a snapshot, without which it could not be elected.
  await testbed.recovered();
  disk.fillRest();
  await ask(server, `/v1/operator/raft/transfer-leadership?id=${server.id}`, {});
  for (const each of testbed.region.servers) await testbed.load.write([each]);
  disk.free();
  await until("the server notices the free space", () => server.agent.output.includes("has room again"));
  await testbed.recovered();
}

/** The server must stop, say why, and refuse to start until the disk works again. */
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

/** The server must either recover with the help of its peers, or refuse to start and name the damaged place. */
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
 * Only two servers get a write. One of them dies, and the other finds the entry damaged. If it voted or led now, it would
 * form a majority with the third server, and the write would be lost.
 */
export async function damageLastCopy(testbed: Testbed): Promise<void> {
  const { region, network, load } = testbed;
  const intact = await region.leader();
  const [damaged, behind] = testbed.except(intact) as [RegionServer, RegionServer];
  await network.cut(cutsBetween(behind, [intact, damaged]));
  const path = await load.write([intact]);
  await load.write([intact]);
  await testbed.kill(intact, damaged);
  const { entries, snapshotIndex, recovery } = readStored(damaged);
  const isOnlyInLog = entries.some(({ index, data }) => index > snapshotIndex && Buffer.from(data).includes(path));
  const segment = join(damaged.dataDir, "server/raft", segmentName(recovery.end.sequence));
  if (isOnlyInLog) edit(segment, (bytes) => bytes.write("K", bytes.indexOf(path)));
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
  const [file, buffer] = [openSync(path, "r+"), Buffer.alloc(USED_BYTES_MAX)];
  const bytes = buffer.subarray(0, readSync(file, buffer));
  change(bytes);
  writeSync(file, bytes, 0, bytes.length, 0);
  closeSync(file);
}
