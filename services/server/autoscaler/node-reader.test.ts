import { expect, test } from "vitest";
import { ok } from "#core/base";
import { ManualTime } from "#test/clients";
import { NodeReader } from "./node-reader.ts";

function open() {
  const [timers, asked] = [new ManualTime(), [] as string[]];
  const reader = new NodeReader({
    timers,
    askNode: (nodeId, allocIds) => {
      asked.push(`${nodeId}: ${allocIds.join(" ")}`);
      return nodeId === "silent" ? new Promise(() => undefined) : Promise.resolve(ok([]));
    },
  });
  return { timers, asked, reader };
}

test("a node that does not answer holds up no other node, however many policies ask it", async () => {
  const { timers, asked, reader } = open();
  for (let policy = 0; policy < 100; policy++) {
    void reader.read("silent", "default", ["a"]);
    await timers.pass(10);
  }
  await reader.read("sound", "default", ["b"]);
  expect(asked).toEqual(["silent: a", "sound: b"]);
});

test("the questions that arrive within a second of an answer share the next request", async () => {
  const { timers, asked, reader } = open();
  for (const id of ["a", "b", "c"]) {
    void reader.read("sound", id, [id]);
    await timers.pass(400);
  }
  expect(asked).toEqual(["sound: a", "sound: b c"]);
});
