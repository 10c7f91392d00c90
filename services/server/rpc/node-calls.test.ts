import { expect, test } from "vitest";
import type { OpenRequest } from "#core/rpc";
import { ManualTime, realRandom } from "#test/clients";
import { NodeCalls } from "./node-calls.ts";

const restart = { restart: { allocId: "a", task: "", allTasks: false } };

/** Returns the message and the hint for a request that the node does not answer. */
async function failureText(request: Partial<OpenRequest>, node: "silent" | "leaving" | "absent"): Promise<string> {
  const [timers, ended] = [new ManualTime(), new AbortController()];
  const limits = { signal: new AbortController().signal, ended: ended.signal };
  const asking = new NodeCalls({ random: realRandom, timers }).ask(() => node !== "absent", request, limits);
  if (node === "leaving") ended.abort();
  await timers.pass(10_000);
  const answer = await asking;
  return answer.ok ? "" : `${answer.failure.message} ${answer.failure.hint}`;
}

test.each(["silent", "leaving"] as const)("the outcome of a restart on a %s node is unknown", async (node) => {
  expect(await failureText(restart, node)).toMatch(/may or may not take effect.*drover alloc status/);
});

test("a read, or a request that was never sent, cannot have had an effect", async () => {
  expect(await failureText({ meta: { set: {}, unset: [] } }, "silent")).not.toContain("effect");
  expect(await failureText(restart, "absent")).not.toContain("effect");
});
