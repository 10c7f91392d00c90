import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { AgentProcess, freePorts, scriptJob, until } from "#test/support";

const folder = mkdtempSync(join(tmpdir(), "drover-harness-"));
const token = "11111111-2222-3333-4444-555555555555";
let agent: AgentProcess;
let firstStatus: number;

/**
 * Starts an agent as the test harnesses of Nomad's API clients do. They write a configuration that includes default
 * values, and then poll `/v1/metrics` until the agent answers.
 */
beforeAll(async () => {
  const config = { server: { enabled: true, bootstrap_expect: 0 }, client: { enabled: false }, acl: { enabled: true } };
  writeFileSync(join(folder, "agent.json"), JSON.stringify(config));
  const ports = await freePorts();
  const metrics = () =>
    fetch(`http://127.0.0.1:${ports.http}/v1/metrics`).then(
      ({ status }) => status,
      () => undefined,
    );
  [agent, firstStatus] = await Promise.all([
    AgentProcess.start(["-dev", "-config", "agent.json"], folder, ports, "health"),
    until("the agent listens", metrics, undefined, 5),
  ]);
  await agent.call("/v1/acl/bootstrap", { BootstrapSecret: token });
});

afterAll(async () => {
  await agent.stop();
  rmSync(folder, { recursive: true, force: true });
});

async function call<T>(path: string, body?: object): Promise<T> {
  const request = { headers: { "X-Nomad-Token": token }, ...(body && { method: "PUT", body: JSON.stringify(body) }) };
  const answer = await fetch(agent.address + path, request);
  if (!answer.ok) throw new Error(await answer.text());
  return (await answer.json()) as T;
}

test("/v1/metrics works as soon as the agent listens", () => {
  expect(firstStatus).toBe(200);
});

test("-dev runs a client even if the configuration file disables it", async () => {
  const [node] = await until("a node registers", async () => {
    const nodes = await call<object[]>("/v1/nodes");
    return nodes.length > 0 && nodes;
  });
  expect(node).toMatchObject({ NodePool: "default" });
});

test("an unknown node has no allocations, and `pools` in /v1/node/pools is not taken for a node ID", async () => {
  expect(await call(`/v1/node/${token}/allocations`)).toEqual([]);
  expect(await call("/v1/node/pools")).toMatchObject([{ Name: "all" }, { Name: "default" }]);
});

test("a job id with a line break reaches its route, and registering one is refused with the reason", async () => {
  await expect(call("/v1/job/two%0Alines/summary")).rejects.toThrow("job not found");
  await expect(call("/v1/job/two%0Alines", scriptJob("two\nlines", "true"))).rejects.toThrow("control character");
});
