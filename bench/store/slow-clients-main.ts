/**
 * The process of the slow clients. It reports when all are connected, and answers each message with the number of open
 * connections.
 */
import type { Socket } from "node:net";
import { connectAs, openMany } from "./connections.ts";

/** The interval at which each slow sender writes one more byte. */
const TRICKLE_MS = 10_000;
const STEP_MS = 100;
/**
 * Only one slow reader in this many asks for the long list, because each unread response occupies megabytes of kernel
 * memory.
 */
const LONG_LIST_ONE_IN = 1000;
const HOST = "HTTP/1.1\r\nHost: localhost\r\n";

const [port, count] = process.argv.slice(2).map(Number) as [number, number];
const sockets: Socket[] = [];

const isReader = (number: number): boolean => number % 3 === 2;

function startOf(number: number): string {
  if (isReader(number)) return `GET /v1/jobs?meta=true&per_page=${number % LONG_LIST_ONE_IN === 2 ? 0 : 1} ${HOST}\r\n`;
  return number % 3 === 0 ? `GET /v1/jobs ${HOST}X-Slow: ` : `PUT /v1/jobs ${HOST}Content-Length: 100000\r\n\r\n{`;
}

/** Opens the connection of a client, and opens it again whenever the server has cut it off. */
function open(number: number): Socket {
  const socket = (sockets[number] = connectAs(number, port));
  socket.on("error", () => undefined).once("close", () => open(number));
  socket.write(startOf(number));
  return isReader(number) ? socket.pause() : socket.once("data", () => socket.destroy());
}

function trickle(): void {
  let next = 0;
  setInterval(() => {
    for (let left = (count * STEP_MS) / TRICKLE_MS; left > 0; left--, next = (next + 1) % count)
      if (!isReader(next)) sockets[next]?.write(" ");
  }, STEP_MS);
}

await openMany(count, open);
trickle();
process.on("message", () => process.send?.(sockets.filter(({ readyState }) => readyState === "open").length));
process.on("disconnect", () => process.exit());
process.send?.(count);
