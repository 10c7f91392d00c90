import { once } from "node:events";
import { Duplex } from "node:stream";
import { expect, test } from "vitest";
import { ok } from "#core/base";
import type { ByteStream } from "#server/rpc";
import type { LeaderRoute } from "./leader-route.ts";
import { NodeGate } from "./node-gate.ts";

function streamInto(written: Buffer[]): Duplex {
  const write = (message: Buffer, _encoding: string, done: () => void): void => {
    written.push(message);
    done();
  };
  return Object.assign(new Duplex({ objectMode: true, read: () => undefined, write }), {
    refuse() {},
    exemptBacklog() {},
  });
}

test.each([
  ["breaks off", (node: Duplex) => node.destroy()],
  ["is refused", (node: Duplex) => Object.assign(node, { refusal: "too large" }).push(null)],
])("a follower cancels the relay without ending it when the answer of a node %s", async (_, cut) => {
  const relayed: Buffer[] = [];
  const [node, leader] = [streamInto([]), streamInto(relayed)];
  const route = { isAlone: false, reach: () => Promise.resolve(ok(leader)) } as unknown as LeaderRoute;
  new NodeGate(route, {} as never).accept("nodeCall", node as ByteStream);
  await once(leader, "pipe");
  cut(node);
  await once(leader, "close");
  expect([relayed, leader.writableEnded]).toEqual([[], false]);
});
