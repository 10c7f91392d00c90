import { expect, test } from "vitest";
import { err, ok } from "#core/base";
import type { LogPage, WantedLog } from "#core/model";
import { LogMerge } from "./log-merge.ts";

/**
 * Creates a `LogMerge` over a fake cluster. The instances take turns writing the current time, one line per
 * millisecond. The clock of node N is N hours ahead.
 */
function cluster(instances: number, nodes: number) {
  const world = { nowMs: 0, requests: 0, downNode: "", printed: [] as number[], failed: [] as string[] };
  const pageOf = ({ allocId, from }: WantedLog, aheadMs: number): LogPage => {
    const first = from?.offset ?? Number(allocId);
    const times = [first, first + instances].filter((time) => time < world.nowMs);
    const lines = times.map((time) => ({ time: time + aheadMs, text: String(time) }));
    return {
      lines,
      next: { file: 0, offset: first + times.length * instances },
      hasMore: times.length === 2,
      hasGap: false,
    };
  };
  const merge = new LogMerge({
    async read(nodeId, logs) {
      world.requests++;
      const aheadMs = Number(nodeId) * 3_600_000;
      if (nodeId === world.downNode) return err("unavailable", "down");
      return ok({ time: world.nowMs + aheadMs, pages: logs.map((log) => pageOf(log, aheadMs)) });
    },
    print: (_, { text }) => world.printed.push(Number(text)),
    warn: () => undefined,
    nodeFailed: (nodeId) => world.failed.push(nodeId),
    nowMs: () => world.nowMs,
    signal: new AbortController().signal,
  });
  const common = { allocName: "web", task: "main", type: "stdout", isFinal: false };
  merge.setLogs(
    Array.from({ length: instances }, (_, id) => ({ ...common, allocId: `${id}`, nodeId: `${id % nodes}` })),
    null,
  );
  return { world, merge };
}

test("merges 1,000 paged logs in order despite clock skew, and an idle poll asks each node only once", async () => {
  const { world, merge } = cluster(1000, 20);
  world.nowMs = 5000;
  await merge.printNewLines(false);
  world.requests = 0;
  await merge.printNewLines(false);
  expect(world.printed).toEqual(Array.from({ length: 5000 }, (_, time) => time));
  expect(world.requests).toBe(20);
});

test("an unreachable node is reported once, does not delay the others, and catches up", async () => {
  const { world, merge } = cluster(2, 2);
  for (const downNode of ["", "1", "1", ""]) {
    Object.assign(world, { downNode, nowMs: world.nowMs + 2 });
    await merge.printNewLines(false);
  }
  expect(world).toMatchObject({ printed: [0, 1, 2, 4, 3, 5, 6, 7], failed: ["1"] });
});
