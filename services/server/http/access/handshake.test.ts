import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { WebSocket, WebSocketServer } from "ws";
import { Store } from "#core/store";
import { systemTimers as timers } from "#cli/platform";
import type { HttpPorts } from "../ports.ts";
import { onHandshake } from "./handshake.ts";

test("a handshake with an unknown token waits for replication, and later messages keep their order", async () => {
  const events: string[] = [];
  const catchUp = async (): Promise<void> => {
    await new Promise(setImmediate);
    events.push("caught up");
  };
  const ports = { timers, state: { store: () => new Store() }, sharedRules: { catchUp } } as unknown as HttpPorts;
  const server = new WebSocketServer({ host: "127.0.0.1", port: 0 });
  onTestFinished(() => server.close());
  server.on("connection", (socket) =>
    onHandshake(socket, ports, (token) => {
      events.push(`accepted ${token}`);
      socket.on("message", (bytes: Buffer) => events.push(bytes.toString()) === 5 && socket.close());
    }),
  );
  await once(server, "listening");
  const client = new WebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}`);
  await once(client, "open");
  const messages = ['{"auth_token":"new"}', "first input", "second input"];
  for (const message of messages) client.send(message);
  await once(client, "close");
  expect(events).toEqual(["caught up", "accepted new", ...messages]);
});
