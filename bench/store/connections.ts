import { once } from "node:events";
import { connect, type Socket } from "node:net";

/** The default limits of an agent allow this many waiting requests from one address. */
const PER_ADDRESS = 100;
const OPENED_AT_ONCE = 200;

/** Opens the connection with the given number. It varies the source address to stay within the limit per address. */
export function connectAs(number: number, port: number): Socket {
  const localAddress = `127.1.0.${1 + Math.floor(number / PER_ADDRESS)}`;
  return connect({ host: "127.0.0.1", port, localAddress });
}

/** Opens many connections, but not so many at once that the server's backlog overflows. */
export async function openMany(count: number, open: (number: number) => Socket): Promise<Socket[]> {
  const sockets: Socket[] = [];
  while (sockets.length < count) {
    const next = Array.from({ length: Math.min(OPENED_AT_ONCE, count - sockets.length) }, (_, at) =>
      open(sockets.length + at),
    );
    await Promise.all(next.map((socket) => once(socket, "connect")));
    sockets.push(...next);
  }
  return sockets;
}
