import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, test } from "vitest";
import { WebSocket } from "ws";
import { WebSockets } from "./websockets.ts";

test("a flood of slow messages lets other work run in between", async () => {
  const [server, sockets] = [createServer().listen(0, "127.0.0.1"), new WebSockets()];
  const handledInOneTurn = new Promise<number>((resolve) => {
    let count = 0;
    const serve = (socket: WebSocket): void =>
      void socket.on("message", () => {
        if (++count === 1) setImmediate(() => resolve(count));
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
      });
    server.on("upgrade", (request, socket, head) => {
      sockets.adopt(request, socket, head);
      void sockets.accept(request, { kind: "upgrade", serve });
    });
  });
  await once(server, "listening");
  const caller = new WebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}`);
  try {
    await once(caller, "open");
    for (let sent = 0; sent < 100; sent++) caller.send("x".repeat(1000));
    expect(await handledInOneTurn).toBeLessThanOrEqual(6);
  } finally {
    caller.terminate();
    sockets.close();
    server.close();
  }
});
