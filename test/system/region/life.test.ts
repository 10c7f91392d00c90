import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { askWeb, type Instance, ThreeNodes, until, WebJob } from "#test/support";

const region = new ThreeNodes(mkdtempSync(join(tmpdir(), "drover-region-")));

beforeAll(() => region.start(8));

afterAll(async () => {
  await region.stop();
  rmSync(region.folder, { recursive: true, force: true, maxRetries: 10 });
});

async function exits(code: number, ...args: string[]): Promise<string> {
  const result = await region.drover(...args);
  expect(result.code, result.out).toBe(code);
  return result.out;
}

async function running(job: WebJob, version: Parameters<WebJob["register"]>[0]): Promise<WebJob> {
  await job.register(version);
  await until(`${job.id} is stable`, async () => (await region.deployments(job.id)).join() === "successful");
  return job;
}

const nodesOf = async (job: string): Promise<string[]> =>
  (await region.instances(job)).map(({ NodeName }) => NodeName).sort();

describe.concurrent("a job on three nodes", () => {
  afterAll(async () => {
    for (const id of ["scaled", "canary"]) await region.server.call(`/v1/job/${id}`, undefined, "DELETE");
  });

  test("grows from one instance to three with `job plan` and `-check-index`", async () => {
    const job = await running(new WebJob(region, "scaled"), { release: "a", count: 1 });
    const [first] = await region.instances(job.id);
    const file = job.file({ release: "a", count: 3 });
    const plan = await exits(1, "job", "plan", file);
    expect(plan).toContain("(2 create, 1 in-place update)");
    const index = /-check-index (\d+)/.exec(plan)?.[1] as string;
    await exits(0, "job", "run", "-check-index", index, file);
    expect(await exits(1, "job", "run", "-check-index", index, file)).toContain("Job not updated");
    await job.untilServing("a", "a", "a");
    expect(await nodesOf(job.id)).toEqual(["one", "three", "two"]);
    expect((await region.instances(job.id)).map(({ ID }) => ID)).toContain(first?.ID);
  });

  test("is purged without its shutdown delay, and leaves no process", async () => {
    const job = await running(new WebJob(region, "purged"), { release: "a", count: 1, shutdownDelay: "1h" });
    await exits(0, "job", "stop", "-purge", "-no-shutdown-delay", job.id);
    await job.untilServing();
  });

  test("runs three canaries beside the old instances until they are promoted", async () => {
    const job = await running(new WebJob(region, "canary"), { release: "a" });
    expect(await exits(0, "job", "run", job.file({ release: "b", canary: 3 }))).toContain("The canaries are healthy");
    await job.untilServing("a", "a", "a", "b", "b", "b");
    await exits(0, "job", "promote", job.id);
    await job.untilServing("b", "b", "b");
  });
});

test("a bad version reverts by itself, and `job run` follows that across a restart of the server", async () => {
  const job = await running(new WebJob(region, "reverted"), { release: "a" });
  writeFileSync(join(region.folder, "hold-bad"), "");
  const ended = exits(1, "job", "run", job.file({ release: "bad" }));
  await job.untilServing("a", "a", "status 503");
  await region.kill("server");
  writeFileSync(join(region.folder, "crash-bad"), "");
  await region.startAgent("server");
  expect(await ended).toContain("rolling back to job version 0");
  expect(await region.deployments(job.id)).toEqual(["successful", "failed", "successful"]);
  await job.untilServing("a", "a", "a");
});

/**
 * Sends requests as a load balancer would. It uses an instance from its first good answer until the catalogue no longer
 * lists it, and never retries a request. Returns all answers.
 */
async function sendLoad(job: WebJob, signal: AbortSignal): Promise<string[]> {
  const [answers, admitted]: [string[], Set<number>] = [[], new Set(await job.ports())];
  while (!signal.aborted) {
    const ports = await job.ports();
    if (ports.filter((port) => admitted.has(port)).length < 2) answers.push("fewer than two instances");
    const requests = ports.map(async (port) => {
      const answer = await askWeb(port);
      if (answer === "a") admitted.add(port);
      if (admitted.has(port)) answers.push(answer);
    });
    await Promise.all([...requests, sleep(20)]);
  }
  return answers;
}

describe("a node with a service and a system job", () => {
  const [web, daemon] = [new WebJob(region, "web"), new WebJob(region, "daemon", "system")];

  beforeAll(async () => {
    await Promise.all([running(web, { release: "a", shutdownDelay: "3s" }), running(daemon, { release: "a" })]);
  });

  test("is drained under load without one failed request", async () => {
    const [{ NodeID, NodeName }] = (await region.instances(web.id)) as [Instance];
    const done = new AbortController();
    const load = sendLoad(web, done.signal);
    try {
      await exits(0, "node", "drain", "-enable", "-yes", NodeID);
      await web.untilServing("a", "a", "a");
    } finally {
      done.abort();
    }
    expect(new Set(await load)).toEqual(new Set(["a"]));
    expect([...(await nodesOf(web.id)), ...(await nodesOf(daemon.id))]).not.toContain(NodeName);
    await exits(0, "node", "eligibility", "-enable", NodeID);
    await daemon.untilServing("a", "a", "a");
  });

  test("is killed and replaced, and catches up with a rollout when it returns", async () => {
    const [{ NodeName }] = (await region.instances(web.id)) as [Instance];
    await region.kill(NodeName);
    await daemon.register({ release: "b" });
    await until("the other nodes have taken over", async () => {
      const nodes = await nodesOf(web.id);
      return (
        nodes.length === 3 && !nodes.includes(NodeName) && (await region.deployments(daemon.id))[1] === "successful"
      );
    });
    await region.startAgent(NodeName);
    await region.untilReady();
    await web.untilServing("a", "a", "a");
    await daemon.untilServing("b", "b", "b");
  });

  test("restarts its tasks in place, or replaces the allocations", async () => {
    const ids = async (): Promise<string[]> => (await region.instances(daemon.id)).map(({ ID }) => ID);
    const before = await ids();
    await exits(0, "job", "restart", "-yes", "-all-tasks", "-batch-size", "100%", daemon.id);
    expect(await ids()).toEqual(before);
    await exits(0, "job", "restart", "-yes", "-reschedule", "-batch-size", "100%", daemon.id);
    expect(new Set([...before, ...(await ids())]).size).toBe(6);
    await daemon.untilServing("b", "b", "b");
  });

  test("keeps a failed task down until somebody forces another attempt", async () => {
    const crash = join(region.folder, "crash-b");
    writeFileSync(crash, "");
    await daemon.untilServing();
    rmSync(crash);
    await exits(0, "job", "eval", "-force-reschedule", daemon.id);
    await daemon.untilServing("b", "b", "b");
  });
});
