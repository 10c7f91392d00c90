import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { component, Load, type MeshProvider, ProgressiveRegion, until } from "#test/support";

const TIMES = 'interval = "4s"\nwarm_up = "0s"';
/**
 * A busy machine adds a delay to both versions. The `slow` services get a latency far above that delay, so that their
 * new version still measures about twice as slow as the old one.
 */
const latencyOf = (service: string): number => (service.startsWith("slow") ? 800 : 100);
const flaws = [
  { flaw: "errors", perSecond: 200, reason: /\d+ of \d+ failed: at least/ },
  { flaw: "slow", perSecond: 50, reason: /slower: median/ },
  { flaw: "crash", perSecond: 20, reason: /a canary has failed|failed: at least/ },
] as const;

describe.skipIf(!component("envoy") || !component("consul"))("progressive deployments with real proxies", () => {
  const folder = mkdtempSync(join(tmpdir(), "drover-progressive-"));
  const region = new ProgressiveRegion(folder);
  const ports = new Map<string, number>();
  const eventsOf = (service: string) => region.events.filter(({ Service }) => Service === service);

  async function startServices(provider: MeshProvider): Promise<void> {
    const names = ["same", ...flaws.map(({ flaw }) => flaw)].map((name) => `${name}-${provider}`);
    for (const name of names) await region.submit(name, provider, { text: "v0", latencyMs: latencyOf(name) });
    for (const [at, port] of (await region.startCaller(provider, names)).entries()) ports.set(names[at] ?? "", port);
    await Promise.all(names.map((name) => region.ended(name, 0)));
    for (const name of names) await until(`${name} answers`, async () => (await ask(name)) === "v0");
  }

  async function ask(service: string, headers = {}): Promise<string> {
    return (await fetch(`http://127.0.0.1:${ports.get(service)}/`, { headers })).text();
  }

  /**
   * Testers reach the old version while a check of the only canary fails, which can happen on a busy machine. Twenty
   * requests are too many to reach a canary with a quarter of the traffic by chance.
   */
  async function testersReachOnly(service: string, version: string): Promise<boolean> {
    const answers = await Promise.all(Array.from({ length: 20 }, () => ask(service, { "x-canary": "1" })));
    return answers.every((answer) => answer === version);
  }

  async function withLoad(service: string, perSecond: number, act: (load: Load) => Promise<void>): Promise<Load> {
    const load = new Load(ports.get(service) ?? 0, perSecond, 60_000, 512);
    try {
      await act(load);
    } finally {
      await load.stop();
    }
    return load;
  }

  async function promoteSame(provider: MeshProvider): Promise<void> {
    const name = `same-${provider}`;
    const extras = `gates = [50]\ntesters { header = "x-canary" }\nmirror { percent = 5 }\ncheck "page" {\nweb { url = "${region.receiverUrl}/page" }\n}`;
    // One failed check is tolerated, because a busy machine may stall one process and not the others.
    const settings = `${TIMES}\nmax_errors = 5\nfailed_checks = 1\n${extras}`;
    const load = await withLoad(name, 500, async (running) => {
      await region.submit(name, provider, { text: "v1", count: 2, settings });
      const { ID, TaskGroups, StatusDescription } = await region.reached(name, 1, "waiting");
      expect(TaskGroups.main.Progressive?.CanaryPercent, StatusDescription).toBe(25);
      await until("testers reach only the canary", () => testersReachOnly(name, "v1"));
      expect(await region.copies(name, 1)).toBeGreaterThan(0);
      expect((await region.command("deployment", "status", ID)).out).toMatch(
        /Weights += canary v1 25 %, baseline v0 25 %, stable 50 %[^]*5 % +pass +0\/\d+ failed, p50 \d+ ms[^]*50 % +waiting/,
      );
      expect((await region.command("deployment", "approve", ID)).code).toBe(0);
      expect((await region.ended(name, 1)).StatusDescription).toBe("Deployment completed successfully");
      const [old, sent] = [running.count("v0"), running.count("v1")];
      await until("the split has ended", () => running.count("v1") > sent + 500);
      expect(running.count("v0")).toBe(old);
    });
    expect([load.failures, load.answers]).toEqual([0, load.answers]);
    expect(eventsOf(name).flatMap(({ Event, Percent }) => (Event === "weights" ? Percent : []))).toEqual([
      5, 25, 50, 100,
    ]);
    expect((await region.running(name)).map(({ JobVersion }) => JobVersion)).toEqual([1, 1]);
  }

  async function rollBack(provider: MeshProvider, { flaw, perSecond, reason }: (typeof flaws)[number]): Promise<void> {
    const name = `${flaw}-${provider}`;
    await withLoad(name, perSecond, async () => {
      // Envoy updates its latency histograms every five seconds, so a shorter interval may see no new latencies.
      const settings = 'interval = "6s"\nwarm_up = "0s"\nsteps = [50, 100]';
      await region.submit(name, provider, { text: "v1", flaw, latencyMs: latencyOf(name), settings });
      const { StatusDescription } = await region.ended(name, 1);
      expect(StatusDescription).toMatch(reason);
      expect(StatusDescription).toMatch(/rolling back to job version 0$/);
    });
    const after = await withLoad(name, 0, (load) => load.burst(32, 32));
    expect([...after.answers]).toEqual([["v0", 32]]);
    expect(eventsOf(name).flatMap(({ Event, Percent }) => (Event === "weights" ? Percent : []))).toEqual([50, 0]);
    const checks = eventsOf(name).filter(({ Event }) => Event === "check");
    expect(checks.length, JSON.stringify(checks)).toBeLessThanOrEqual(3);
    expect((await region.ended(name, 2)).Status).toBe("successful");
    expect((await region.running(name)).map(({ JobVersion }) => JobVersion)).toEqual([2]);
  }

  beforeAll(async () => {
    await region.start();
    await Promise.all([startServices("consul"), startServices("nomad")]);
  }, 300_000);

  afterAll(async () => {
    await region.stop();
    rmSync(folder, { recursive: true, force: true });
  }, 120_000);

  test("versions with errors, with doubled latency and with crashes lose their traffic within three intervals", async () => {
    await Promise.all(flaws.flatMap((each) => [rollBack("consul", each), rollBack("nomad", each)]));
  }, 400_000);

  test("an identical version gets all of 500 requests a second in each mesh, and none of them fails", async () => {
    await Promise.all([promoteSame("consul"), promoteSame("nomad")]);
    expect([...region.credentials]).toEqual(["Bearer of the operator"]);
    const checks = await region.consul.call<{ CheckID: string }[]>("/health/state/any");
    expect(checks.filter(({ CheckID }) => CheckID.startsWith("drover-trial"))).toEqual([]);
  }, 400_000);

  test("a job cannot make the servers call an address that the operator has not allowed", async () => {
    const settings = 'check "inside" {\nweb { url = "http://169.254.169.254/latest" }\n}';
    await expect(region.submit("probe", "nomad", { text: "v0", settings })).rejects.toThrow(
      "the servers do not allow this web check to reach http://169.254.169.254",
    );
  });
});
