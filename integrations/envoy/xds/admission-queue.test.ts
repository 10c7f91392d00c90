import { Socket } from "node:net";
import { setImmediate as turn } from "node:timers/promises";
import { expect, test } from "vitest";
import { ManualTime } from "#test/clients";
import { AdmissionQueue } from "./admission-queue.ts";

function world() {
  const time = new ManualTime();
  const sockets = Array.from({ length: 200 }, () => new Socket());
  const admitted: number[] = [];
  const queue = new AdmissionQueue(time);
  for (const [at, socket] of sockets.entries()) queue.take(socket, () => void admitted.push(at));
  return { time, admitted, queue, sockets };
}

const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

test("48 connections are admitted in order, and another whenever one has got its configuration", async () => {
  const { admitted, queue } = world();
  await turn();
  expect(admitted).toEqual(range(48));
  const configured = Array.from({ length: 48 }, () => queue.opened());
  await turn();
  expect(admitted).toHaveLength(48);
  for (const done of configured.slice(0, 5)) done();
  configured[0]?.();
  await turn();
  expect(admitted).toEqual(range(53));
});

test("a connection that closes frees its place, and one that closes while waiting is skipped", async () => {
  const { admitted, sockets } = world();
  await turn();
  sockets[0]?.destroy();
  sockets[48]?.destroy();
  for (let turns = 0; turns < 5; turns++) await turn();
  expect(admitted).toEqual([...range(48), 49]);
});

test("a connection that sends nothing delays others for one second at most", async () => {
  const { time, admitted } = world();
  await turn();
  await time.pass(999);
  expect(admitted).toHaveLength(48);
  await time.pass(1);
  await turn();
  expect(admitted).toHaveLength(96);
});
