import { expect, test } from "vitest";
import { ok } from "#core/base";
import { Allocation, DrainStrategy, Node } from "#core/model";
import { empty } from "#core/schema";
import type { Context } from "#cli/shell";
import { monitorDrain } from "./monitor-drain.ts";

test("the monitor of a stalled drain names the remaining jobs only once", async () => {
  const stop = new AbortController();
  const written: string[] = [];
  const write = (text: string): void => void written.push(text);
  let nowMs = 0;
  const allocs = ["web", "web", "api"].map((jobId, at) =>
    empty(Allocation, { id: String(at), jobId, clientStatus: "running", desiredStatus: "run" }),
  );
  const context = {
    program: "drover",
    io: { out: write, err: write },
    signal: stop.signal,
    nowMs: () => nowMs,
    sleep: (durationMs: number) => {
      nowMs += durationMs;
      if (nowMs === 19_000) expect(written.join("")).not.toContain("still");
      if (nowMs >= 90_000) stop.abort();
      return Promise.resolve();
    },
    api: {
      read: () => Promise.resolve(ok(empty(Node, { drainStrategy: empty(DrainStrategy) }))),
      list: () => Promise.resolve(ok(allocs)),
    },
  };
  expect(await monitorDrain(context as unknown as Context, "n")).toBe(1);
  expect(written.join("").match(/still on the node: web, api\n/g)).toHaveLength(1);
  expect(written.at(-1)).toContain("`drover job status web`");
});
