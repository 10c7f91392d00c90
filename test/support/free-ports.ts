import { randomInt } from "node:crypto";
import { createServer, type Server } from "node:net";

/**
 * The range of ports that tests use. It is below the ports that the kernel assigns to connections and those that Drover
 * assigns to tasks and sidecars, so neither can take a free port before a test uses it. The range begins above 10080,
 * because `fetch` refuses to connect to that port.
 */
const PORT_FIRST = 10_100;
const PORT_END = 19_000;
const BLOCK_PORTS = 4;
const TRIES_MAX = 1_000;
/** The maximum number of blocks that one process keeps reserved. Beyond it, the oldest reservation is given up. */
const CLAIMS_MAX = 400;

const claims: Server[] = [];

/** Returns ports on loopback that are not in use, and that no other test has been given lately. */
export function freeTcpPorts(count: number): Promise<number[]> {
  return Promise.all(Array.from({ length: count }, freeTcpPort));
}

/**
 * Reserves a block of ports and returns the first one. A block is needed because `npm start` also uses the ports after
 * the one that it is given. This process keeps listening on the last port, so that other test processes skip the block
 * while the test starts or restarts its program.
 */
async function freeTcpPort(): Promise<number> {
  for (let tries = 0; tries < TRIES_MAX; tries++) {
    const port = BLOCK_PORTS * randomInt(PORT_FIRST / BLOCK_PORTS, PORT_END / BLOCK_PORTS);
    const claim = await listening(port + BLOCK_PORTS - 1);
    if (!claim) continue;
    claim.unref();
    if (claims.push(claim) > CLAIMS_MAX) claims.shift()?.close();
    const probe = await listening(port);
    if (probe) return new Promise((resolve) => probe.close(() => resolve(port)));
  }
  throw new Error(`no port from ${PORT_FIRST} to ${PORT_END} is free`);
}

function listening(port: number): Promise<Server | undefined> {
  return new Promise((resolve) => {
    const server = createServer().once("error", () => resolve(undefined));
    server.listen({ port, host: "127.0.0.1" }, () => resolve(server));
  });
}
