import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { MemoryLogger } from "#test/clients";
import { connectionsMaxFor, limitConnections } from "./connection-budget.ts";

async function listen(): Promise<Server> {
  const server = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  return server;
}

/** Opens connections one after the other, and returns the server's end of those that it has kept. */
async function flood(server: Server, count: number): Promise<Socket[]> {
  const kept: Socket[] = [];
  for (let opened = 0; opened < count; opened++) {
    const caller = connect((server.address() as AddressInfo).port, "127.0.0.1").on("error", () => undefined);
    onTestFinished(() => void caller.destroy());
    const [socket] = (await once(server, "connection")) as [Socket];
    if (!socket.destroyed) kept.push(socket);
  }
  return kept;
}

test("all listeners together leave a reserve of open files, and one of them cannot lock out the others", async () => {
  const logger = new MemoryLogger();
  onTestFinished(limitConnections(logger, 80));
  const [http, rpc] = [await listen(), await listen()];
  const kept = await flood(http, 50);
  expect([kept.length, (await flood(rpc, 10)).length]).toEqual([36, 4]);
  expect(logger.lines).toEqual([expect.stringContaining("limit of 80 open files")]);
  await Promise.all(kept.map((socket) => once(socket.destroy(), "close")));
  expect(await flood(http, 10)).toHaveLength(10);
});

test("the reserve grows with the limit", () => {
  expect([1024, 20_000].map(connectionsMaxFor)).toEqual([768, 18_000]);
});
