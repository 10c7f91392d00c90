import { expect, test } from "vitest";
import { regionBook, sampleJob, sampleNode } from "#test/models";
import { explain, type ExplainRequest } from "./explain.ts";

const nodes = Array.from({ length: 100 }, (_, at) => sampleNode(at + 1, { status: "down" }));
const book = regionBook(nodes, [sampleJob()]);
const question: ExplainRequest = { namespace: "default", jobId: "web", group: "", nodeId: "" };

/** Returns a clock that advances by a second whenever it is read, so that each step runs in a turn of its own. */
function slowClock(): { nowMs: () => number; monotonicMs: () => number } {
  let timeMs = 0;
  return { nowMs: () => book.nowMs(), monotonicMs: () => (timeMs += 1000) };
}

function ask(known: Partial<ExplainRequest>, onTurn = (): void => undefined, { signal } = new AbortController()) {
  const nextTurn = (): Promise<void> => Promise.resolve(onTurn());
  return explain({ ...question, ...known }, { store: book.store, clock: slowClock(), nextTurn, signal });
}

test("an explanation takes several turns of the event loop, and is cancelled when the caller hangs up", async () => {
  let turns = 0;
  expect(await ask({}, () => void turns++)).toMatchObject({ ok: true, value: { groups: [{ examined: 100 }] } });
  expect(turns).toBeGreaterThan(5);

  turns = 0;
  const caller = new AbortController();
  const hangUp = (): void => {
    if (++turns === 3) caller.abort();
  };
  expect(await ask({}, hangUp, caller)).toMatchObject({ ok: false, failure: { code: "cancelled" } });
  expect(turns).toBe(3);
});

test("a request to explain an unknown job, group or node is refused", async () => {
  expect(await ask({ jobId: "nothing" })).toMatchObject({ failure: { message: "job not found" } });
  expect(await ask({ group: "nothing" })).toMatchObject({
    failure: { message: 'job "web" has no task group "nothing"', hint: "its groups are web" },
  });
  expect(await ask({ nodeId: "nothing" })).toMatchObject({ failure: { message: 'node "nothing" not found' } });
});
