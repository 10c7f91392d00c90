import { execFileSync } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";
import { availableParallelism, loadavg } from "node:os";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { component, until } from "#test/support";
import { type Alloc, portOf } from "../connect/region.ts";
import { call, FailoverWorld, hasNewestRoot, type Provider } from "./world.ts";

const GOAL_MS = 5_000;
/** Even on a busy machine, a failover must be faster than the servers can notice a missing node. */
const BUSY_LIMIT_MS = 15_000;

const providers: Provider[] = component("consul") ? ["nomad", "consul"] : ["nomad"];

describe.runIf(component("envoy")).each(providers)("a service with the provider %s in two regions", (provider) => {
  const world = new FailoverWorld(provider);
  let [web, stranger, api, remote] = [] as unknown as [Alloc, Alloc, Alloc, Alloc];

  function answerFrom(region: string, upstream = 0): Promise<string> {
    let last = "";
    const look = async () => (last = await call(web, upstream)).startsWith(`${region} `) && last;
    return until(`an answer from ${region}`, look, 60_000, 20).catch((error: Error) => {
      throw new Error(`${error.message}; the last answer was ${last}`);
    });
  }

  /** Waits for the status 403, which shows that the stranger has reached a sidecar and is not merely cut off. */
  async function expectDenied(upstream: number): Promise<void> {
    await until("the stranger is denied", async () => {
      const answer = await call(stranger, upstream);
      expect(answer).not.toMatch(/^(eu|us) /);
      return answer === "403";
    });
  }

  /** Measures the time from a fault in eu to the first answer from us. */
  async function expectFailover(name: string, fault: () => unknown): Promise<void> {
    await answerFrom("eu");
    const startMs = performance.now();
    await fault();
    await answerFrom("us");
    const tookMs = Math.round(performance.now() - startMs);
    console.info(`${provider}, ${name}: the first answer from the other region came after ${tookMs} ms`);
    const slowness = Math.max(1, (loadavg()[0] ?? 0) / availableParallelism());
    expect(tookMs).toBeLessThanOrEqual(Math.min(BUSY_LIMIT_MS, GOAL_MS * slowness));
    await expectDenied(0);
  }

  async function appPid(): Promise<number> {
    return Number((await answerFrom("eu")).split(" ")[1]);
  }

  beforeAll(async () => {
    await world.start();
    const { eu, us } = world;
    const defaults = { Config: { protocol: "http" }, MeshGateway: { Mode: "local" } };
    await world.write({ Kind: "proxy-defaults", Name: "global", ...defaults });
    await world.write({ Kind: "service-resolver", Name: "api", Failover: { "*": { Datacenters: ["eu", "us"] } } });
    await world.allowWeb();
    [web, stranger, api, remote] = await Promise.all([
      world.runCaller("web", "remote"),
      world.runCaller("stranger", "none"),
      world.runApi(eu),
      world.runApi(us),
      world.runApi(eu, "sick"),
      world.runGateway(eu),
      world.runGateway(us),
    ]);
    await Promise.all([answerFrom("eu"), answerFrom("us", 1)]);
  });
  afterAll(() => world.stop());

  test("calls stay in the region while one instance is healthy, and a denied caller is denied in both", async () => {
    const answers = new Set<string>();
    for (let count = 0; count < 50; count++) answers.add((await call(web)).slice(0, 3));
    expect([...answers]).toEqual(["eu "]);
    for (const upstream of [0, 1]) await expectDenied(upstream);
  });

  test("the commands accept allocations and names of services", async () => {
    const { eu } = world;
    const [status, config, allowed, denied] = await Promise.all([
      eu.run("mesh status", "-region=us", "mesh-gateway"),
      eu.run("mesh config", web.ID.slice(0, 8)),
      eu.run("mesh check", ...world.consulFlags, web.ID.slice(0, 8), "api"),
      eu.run("mesh check", ...world.consulFlags, "-region=us", "stranger", "api"),
    ]);
    expect(status.out).toMatch(/^mesh-gateway-[\da-f]{8} +mesh-gateway +\d+ +connected/m);
    expect(config.out).toContain("cluster failover-target~1~api.default.us.internal");
    expect([allowed.code, allowed.out]).toEqual([0, expect.stringContaining("web => api: allowed by the intention")]);
    expect([denied.code, denied.out]).toEqual([2, expect.stringContaining("stranger => api: denied")]);
  });

  test("callers go to the other region while the check fails", async () => {
    await expectFailover("check fails", () => (world.isCheckPassing = false));
    world.isCheckPassing = true;
    await answerFrom("eu");
  });

  test("callers go to the other region while the task is down, although its check passes", async () => {
    const pid = await appPid();
    writeFileSync(world.blocker, "");
    await expectFailover("task killed", () => process.kill(pid, "SIGKILL"));
    rmSync(world.blocker);
    await answerFrom("eu");
  });

  test("callers go to the other region if an instance vanishes and no agent reports that", async () => {
    const listener = execFileSync("ss", ["-Hltnp", `sport = :${portOf(api, "connect-proxy")}`]).toString();
    const pids = [await appPid(), Number(/pid=(\d+)/.exec(listener)?.[1])];
    world.eu.agent.signal("SIGSTOP");
    try {
      await expectFailover("node gone", () => pids.map((pid) => process.kill(pid, "SIGKILL")));
    } finally {
      world.eu.agent.signal("SIGCONT");
    }
    await answerFrom("eu");
  });

  test("callers go to the other region while the job is stopped, and return when it runs again", async () => {
    const path = "/v1/job/api?no_shutdown_delay=true";
    await expectFailover("job stopped", () => world.eu.call(path, undefined, { method: "DELETE" }));
    await world.runApi(world.eu);
    await answerFrom("eu");
  });

  test.runIf(provider === "nomad")(
    "a new caller reaches a region that is cut off and has rotated its root",
    async () => {
      await world.federation.cut("us");
      await Promise.all([world.federation.restart("eu"), world.us.call("/v1/mesh/ca/rotate", {})]);
      await until("eu has a leader", async () => (await world.eu.send("/v1/jobs")).ok);
      await world.eu.call("/v1/job/web", undefined, { method: "DELETE" });
      await until("api has a certificate from the new root", () => hasNewestRoot(world.us, remote));
      web = await world.runCaller("web", "remote");
      await answerFrom("us", 1);
    },
  );
});
