/** These tests drain real nodes while callers use the service that runs on them. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { drover, killStrays, scriptJob, SplitRegion, until } from "#test/support";

const folder = mkdtempSync(join(tmpdir(), "drover-drain-"));
let region: SplitRegion;

const MILLISECOND_NS = 1_000_000;
const INSTANCES = 2;
const SERVER = `
const server = require("node:http").createServer((request, response) => response.end("hello"));
server.listen(Number(process.env.NOMAD_PORT_http), "127.0.0.1");
`;

interface Instance {
  readonly ID: string;
  readonly NodeID: string;
  readonly ClientStatus: string;
  readonly DesiredStatus: string;
  readonly DeploymentStatus: { readonly Healthy: boolean | null } | null;
}

interface NodeRow {
  readonly ID: string;
  readonly SchedulingEligibility: string;
  readonly LastDrain: { readonly Status: string } | null;
}

const instances = (): Promise<Instance[]> => region.server.call<Instance[]>("/v1/job/hello/allocations");
const isWorking = (each: Instance): boolean => each.DesiredStatus === "run" && each.DeploymentStatus?.Healthy === true;

/** The ids of the nodes on which healthy instances run, one for each instance. */
async function places(): Promise<string[]> {
  return (await instances()).filter(isWorking).map(({ NodeID }) => NodeID);
}

/** Waits until all instances are healthy, and returns the ids of their nodes. */
function allPlaces(): Promise<string[]> {
  return until("all instances are healthy", async () => {
    const now = await places();
    return now.length === INSTANCES && now;
  });
}

/** Sends one request after another to the instances that the servers list as healthy, and records the failures. */
class Load {
  readonly failures: string[] = [];
  answered = 0;
  readonly #addresses = new Map<string, string>();
  #known: readonly string[] = [];
  #isOver = false;
  readonly #callers: Promise<void>;

  /** With `triesAll`, a caller asks all instances that it knows before it gives up. */
  constructor(triesAll: boolean) {
    this.#callers = this.#call(triesAll);
  }

  async end(): Promise<void> {
    this.#isOver = true;
    await this.#callers;
  }

  async #call(triesAll: boolean): Promise<void> {
    while (!this.#isOver) {
      await this.#learn().catch(() => {});
      if (this.#known.length === 0) {
        this.failures.push("no instance is healthy");
        return;
      }
      const first = this.answered % this.#known.length;
      const order = [...this.#known.slice(first), ...this.#known.slice(0, first)].slice(0, triesAll ? INSTANCES : 1);
      await this.#ask(order);
    }
  }

  /** Refreshes the addresses of the healthy instances. If the server cannot be reached, the previous list stays. */
  async #learn(): Promise<void> {
    const working = (await instances()).filter(isWorking);
    for (const { ID } of working) if (!this.#addresses.has(ID)) this.#addresses.set(ID, await addressOf(ID));
    this.#known = working.map(({ ID }) => this.#addresses.get(ID) as string);
  }

  async #ask(order: readonly string[]): Promise<void> {
    const reasons: string[] = [];
    for (const address of order) {
      const answer = await fetch(address).then(
        (response) => response.text(),
        ({ message }: Error) => void reasons.push(`${address}: ${message}`),
      );
      if (answer !== "hello") continue;
      this.answered++;
      return;
    }
    this.failures.push(reasons.join("; "));
  }
}

async function addressOf(id: string): Promise<string> {
  const { AllocatedResources } = await region.server.call<{
    AllocatedResources: { Shared: { Ports: { Value: number }[] } };
  }>(`/v1/allocation/${id}`);
  return `http://127.0.0.1:${AllocatedResources.Shared.Ports[0]?.Value}/`;
}

const nodes = (): Promise<NodeRow[]> => region.server.call<NodeRow[]>("/v1/nodes");

beforeAll(async () => {
  region = await SplitRegion.start(folder);
  const script = join(folder, "server.cjs");
  writeFileSync(script, SERVER);
  const health = { MinHealthyTime: 500 * MILLISECOND_NS, HealthyDeadline: 60_000 * MILLISECOND_NS };
  const group = {
    Networks: [{ DynamicPorts: [{ Label: "http" }] }],
    ShutdownDelay: 2000 * MILLISECOND_NS,
    Update: { MaxParallel: INSTANCES, ...health, ProgressDeadline: 90_000 * MILLISECOND_NS },
    Migrate: { MaxParallel: 1, HealthCheck: "task_states", ...health },
  };
  const task = { Config: { command: process.execPath, args: [script] } };
  await region.server.call("/v1/jobs", scriptJob("hello", "", { count: INSTANCES, group, task }));
  await allPlaces();
  await region.addClient("other-client");
});

afterAll(async () => {
  await region.stop();
  killStrays(folder);
  rmSync(folder, { recursive: true, force: true });
});

test("a service with two instances answers every request while its node is drained", async () => {
  const [from] = (await places()) as [string];
  const load = new Load(false);
  const drained = await drover(["node", "drain", "-enable", "-m", "new disk", from], folder, region.server.address);
  await load.end();
  expect([drained.code, drained.out]).toEqual([0, expect.stringContaining(`Drain complete for node ${from}`)]);
  expect(load.failures).toEqual([]);
  expect(load.answered).toBeGreaterThan(10);
  expect((await drover(["node", "status", from], folder, region.server.address)).out).toMatch(/\nNote +=.* new disk\n/);
  const now = await allPlaces();
  expect(now).not.toContain(from);
});

test("a drain continues after its server was killed, and an instance always answers", async () => {
  const { address } = region.server;
  const [from] = (await places()) as [string];
  const other = (await nodes()).find(({ ID }) => ID !== from) as NodeRow;
  expect((await drover(["node", "eligibility", "-enable", other.ID], folder, address)).code).toBe(0);
  const load = new Load(true);
  expect((await drover(["node", "drain", "-enable", "-detach", from], folder, address)).code).toBe(0);
  await until("the first instance leaves", async () => (await places()).length < INSTANCES);
  await region.restartServer();
  await until("the drain is complete", async () =>
    (await nodes().catch(() => [])).some(({ ID, LastDrain }) => ID === from && LastDrain?.Status === "complete"),
  );
  await load.end();
  expect(load.failures).toEqual([]);
  expect(await allPlaces()).toEqual([other.ID, other.ID]);
});
