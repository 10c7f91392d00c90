import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { YieldQueue } from "./json-list.ts";
import { respond } from "./respond.ts";
import { send } from "./send.ts";

test("a long list leaves turns to other work, even if its reader never has to wait", async () => {
  let [nowMs, received] = [performance.now(), ""];
  const clock = vi.spyOn(performance, "now").mockImplementation(() => (nowMs += 1));
  onTestFinished(() => clock.mockRestore());
  const items = Array.from({ length: 30 }, () => `"${"x".repeat(70_000)}"`);
  const options = { pretty: false, gzip: false, extraHeaders: {}, yieldQueue: new YieldQueue() };
  const { body } = await respond({ kind: "list", items }, options);
  const lengthInTurn = nextTurn().then(() => received.length);
  for await (const part of body) received += part.toString();
  expect(await lengthInTurn).toBeLessThan(received.length);
  expect(received).toHaveLength(`[${items.join()}]`.length);
});

test("each character of a header is sent as one byte", async () => {
  const token = Buffer.from("default.café").toString("latin1");
  const options = { pretty: false, gzip: false, extraHeaders: {}, yieldQueue: new YieldQueue() };
  const outgoing = await respond({ kind: "list", items: [], headers: { "X-Nomad-NextToken": token } }, options);
  const server = createServer((_, response) => void send(outgoing, response)).listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  const { headers } = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  expect(headers.get("X-Nomad-NextToken")).toBe(token);
});

test.each(["json", "list"] as const)("a long %s reply is indented in short parts", async (kind) => {
  const value = [Array.from({ length: 30_000 }, (_, at) => ({ at, list: [] }))];
  const reply = kind === "json" ? { kind, json: JSON.stringify(value) } : { kind, items: [JSON.stringify(value[0])] };
  const { body } = await respond(reply, { pretty: true, gzip: false, extraHeaders: {}, yieldQueue: new YieldQueue() });
  const parts: string[] = [];
  if (!Buffer.isBuffer(body)) for await (const part of body) parts.push(part.toString());
  expect(parts.join("")).toBe(`${JSON.stringify(value, null, 4)}\n`);
  expect(Math.max(...parts.map(({ length }) => length))).toBeLessThan(200_000);
});
