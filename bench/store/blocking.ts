/** Measures the memory of waiting queries, and the cost of waking a few of them. */
import type { Socket } from "node:net";
import { report } from "../ratio.ts";
import { connectAs, openMany } from "./connections.ts";
import { MeasuredServer } from "./measured-server.ts";

const PARKED = 10_000;
/**
 * The number of warm-up queries. Their memory is not counted, because it includes the growth of the young generation of
 * the heap.
 */
const WARM_UP_PARKED = 4000;
const WOKEN = 10;
const WARM_UP_PAIRS = 3;
const PAIRS = 9;
const WRITES_PER_ROUND = 50;

export async function blockingQueries(folder: string): Promise<boolean> {
  const bareBytes = await bytesOfBareServer(folder);
  await using crowded = await MeasuredServer.start(folder);
  await using quiet = await MeasuredServer.start(folder);
  for (let round = 0; round < WARM_UP_PAIRS; round++) for (const server of [crowded, quiet]) await wakeUpMs(server);
  const { bytes, sockets } = await park(crowded);
  const ratios: number[] = [];
  for (let pair = 0; pair < PAIRS; pair++) ratios.push((await wakeUpMs(crowded)) / (await wakeUpMs(quiet)));
  release(sockets);
  report({ name: "resident bytes for each waiting query", values: [bytes] });
  return [
    report({ name: "memory of a waiting query ÷ bare long poll", values: [bytes / bareBytes], atMost: 1.5 }),
    report({ name: `CPU to wake ${WOKEN} of ${PARKED} queries ÷ ${WOKEN} of ${WOKEN}`, values: ratios, atMost: 1.5 }),
  ].every(Boolean);
}

async function bytesOfBareServer(folder: string): Promise<number> {
  await using bare = await MeasuredServer.start(folder, "bare");
  const { bytes, sockets } = await park(bare);
  release(sockets);
  return bytes;
}

/** Lets queries wait for variables that nobody writes, and returns the memory that each of them takes. */
async function park(server: MeasuredServer): Promise<{ bytes: number; sockets: Socket[] }> {
  const add = async (first: number, count: number): Promise<{ total: number; sockets: Socket[] }> => {
    const sockets = await openMany(count, (number) => {
      const socket = connectAs(first + number, server.ports.http);
      socket.write(`GET /v1/var/idle/${first + number}?index=1000000000 HTTP/1.1\r\nHost: localhost\r\n\r\n`);
      return socket.resume();
    });
    await server.call("GET", "/v1/status/leader");
    return { total: await server.ask("residentBytes"), sockets };
  };
  const before = await add(0, WARM_UP_PARKED);
  const after = await add(WARM_UP_PARKED, PARKED);
  release(before.sockets);
  return { bytes: (after.total - before.total) / PARKED, sockets: after.sockets };
}

function release(sockets: readonly Socket[]): void {
  const ended = sockets.filter(({ bytesRead, destroyed }) => bytesRead > 0 || destroyed).length;
  for (const socket of sockets) socket.resetAndDestroy();
  if (ended > 0) throw new Error(`${ended} queries have not waited`);
}

/** Returns the processor time that a server needs to write a variable many times and answer the waiting queries. */
async function wakeUpMs(server: MeasuredServer): Promise<number> {
  const write = (value: number) => server.call("PUT", "/v1/var/watched", { Items: { value: String(value) } });
  let { index } = await write(-1);
  const beganMs = await server.ask("cpuMs");
  for (let value = 0; value < WRITES_PER_ROUND; value++) {
    const readers = Array.from({ length: WOKEN }, () => server.call("GET", `/v1/var/watched?index=${index}`));
    ({ index } = await write(value));
    if ((await Promise.all(readers)).some((answer) => answer.index !== index))
      throw new Error("a reader has missed a write");
  }
  return (await server.ask("cpuMs")) - beganMs;
}
