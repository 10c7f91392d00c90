import { EventEmitter } from "node:events";
import { PassThrough } from "node:stream";
import { expect, test, vi } from "vitest";
import type { WebSocket } from "ws";
import type { Timers } from "#core/base";
import { Channel } from "./channel.ts";

test.each([
  ["reads its answers may go on", true],
  ["does not read thousands of short answers is cut off", false],
])("a caller that %s", (_, reads) => {
  const terminate = vi.fn<() => void>();
  const send = (_data: unknown, done?: () => void): void => void (reads && done?.());
  const socket = Object.assign(new EventEmitter(), { OPEN: 1, readyState: 1, ping: () => undefined, send, terminate });
  const timers = { after: () => ({ cancel: () => undefined }) } as unknown as Timers;
  new Channel(socket as unknown as WebSocket, { connect: () => new PassThrough(), timers }).serve();
  const refused = Buffer.from(JSON.stringify({ id: 1, method: "DELETE", path: "/v1/job/web", token: "" }));
  for (let sent = 0; sent < 3000; sent++) socket.emit("message", refused);
  expect(terminate.mock.calls.length > 0).toBe(!reads);
});
