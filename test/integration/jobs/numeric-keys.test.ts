/** V8 can take 12 KB for an object with the single key `999`. These requests would then fill the agent's small heap. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { AgentProcess } from "#test/support";

const folder = mkdtempSync(join(tmpdir(), "drover-numeric-"));
let agent: AgentProcess;
beforeAll(async () => {
  const smallHeap = ["env", "NODE_OPTIONS=--max-old-space-size=200"];
  agent = await AgentProcess.start(["-dev"], folder, undefined, "node", smallHeap);
});
afterAll(async () => {
  await agent.stop();
  rmSync(folder, { recursive: true, force: true });
});

const many = <T>(length: number, item: T): T[] => Array.from({ length }, () => item);
/** A long number selects Drover's own JSON parser. */
const freeForm = { long: 2 ** 60, items: many(1000, { 999: "x" }) };

const usualTask = {
  Name: "task",
  Driver: "raw_exec",
  Config: { command: "true" },
  Resources: { CPU: 10, MemoryMB: 20 },
};

async function send(path: string, body?: unknown): Promise<string> {
  const options = body === undefined ? {} : { method: "POST", body: JSON.stringify(body) };
  const answer = await fetch(`${agent.address}/v1/${path}`, options);
  return `${answer.status} ${await answer.text()}`;
}

test("a body with many numeric keys is refused like any other", async () => {
  expect(await send("jobs", { padding: many(20, freeForm) })).toMatch(/^400 /);
});

test.each([
  ["config", { Config: { command: "true", args: [freeForm] } }],
  ["maps", { Artifacts: many(1000, { GetterSource: "no://a", GetterOptions: { 999: "x" } }) }],
])("a job with many numeric keys in its %s is stored, copied and brought to a node", async (id, task) => {
  const tasks = [{ ...usualTask, ...task }];
  const policies = { RestartPolicy: { Attempts: 0 }, ReschedulePolicy: { Attempts: 0 } };
  const groups = many(20, { Tasks: tasks, ...policies }).map((group, at) => ({
    ...group,
    Name: `group-${at}`,
    Count: at === 0 ? 1 : 0,
  }));
  const job = { ID: id, Type: "batch", TaskGroups: groups };
  expect(await send("jobs", { Job: job })).toMatch(/^200 /);
  await expect.poll(() => send(`job/${id}/allocations`), { timeout: 60_000 }).toContain('"ClientStatus":"failed"');
  expect(await send(`job/${id}/scale`, { Count: 0, Target: { Group: "group-0" } })).toMatch(/^200 /);
  expect(await send(`job/${id}/plan`, { Job: job })).toMatch(/^200 /);
  expect(await send(`job/${id}/revert`, { JobID: id, JobVersion: 0 })).toMatch(/^200 /);
  expect((await send(`job/${id}`)).split('{"999":"x"}').length).toBe(20_001);
});
