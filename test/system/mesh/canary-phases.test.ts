/**
 * These tests run six rollouts at the same time, each held in a different phase. First Consul is killed, then the
 * controllers, then the callers' control planes. Two rollouts are held in their phase by suspending their caller's
 * control plane: the shares are written, but do not reach the caller's Envoy.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { component, freeTcpPorts, Load, until } from "#test/support";
import { Rollout, type StoredCanary } from "./rollout.ts";
import { MeshWorld } from "./world.ts";

const isPresent = component("consul") !== undefined && component("envoy") !== undefined;
const PER_SECOND = 30;
const SLOW_MS = 60;
const callers = { web: ["warming", "measuring", "paused", "settling"], held: ["shifting", "withdrawing"] } as const;
const services = [...callers.web, ...callers.held];
type Service = (typeof services)[number];

describe.skipIf(!isPresent)("canaries in every phase", () => {
  let world: MeshWorld;
  const ports = new Map<Service, number>();
  const loads: Load[] = [];
  const rollouts = {} as Record<Service, Rollout>;

  beforeAll(async () => {
    world = await MeshWorld.start();
    const free = await freeTcpPorts(services.length);
    for (const [at, service] of services.entries()) ports.set(service, free[at] ?? 0);
    await registerServices(world);
    const sidecars = services.flatMap((service) => [`${service}-1`, `${service}-2`]);
    // Start the sidecars a few at a time. On a busy machine, a dozen at once would exceed the start timeout.
    for (let at = 0; at < sidecars.length; at += 4)
      await Promise.all(sidecars.slice(at, at + 4).map((id) => world.sidecar(id)));
    await Promise.all([caller("web"), caller("held")]);
    for (const port of ports.values()) {
      await world.goesThrough(port);
      loads.push(new Load(port, PER_SECOND));
    }
  });
  afterAll(async () => {
    for (const load of loads) await load.stop();
    await world?.stop();
  });

  function caller(name: keyof typeof callers): Promise<unknown> {
    const upstreams = callers[name].flatMap((service) => ["-upstream", `${service}:${ports.get(service)}`]);
    return world.sidecar(`${name}-1`, upstreams);
  }

  /**
   * Skips the only step of the rollout `settling`, which promotes the version. Resolves while Consul's entries are
   * being cleaned up, or just after.
   */
  async function settle(from: string, to: string): Promise<void> {
    const settling = Rollout.start(world, "settling", ["-from", from, "-to", to, "-steps", "100", "-warm-up", "60s"]);
    rollouts.settling = settling;
    await settling.says("applied", { Percent: 100 });
    settling.skip();
    await settling.reaches("settling", "ended");
  }

  async function settled(to: string): Promise<void> {
    const text = `promoted: ${to} has passed every step; service-resolver/settling sends everything to ${to}; service-splitter/settling is removed`;
    const end = await rollouts.settling.end();
    // A process that takes over a finished rollout prints no event. It exits with code 1 if its predecessor released
    // the lock before it was killed, because no canary is under way then.
    if (end.text === "") expect([0, 1]).toContain(end.code);
    else expect(end).toEqual({ code: 0, text });
    await expect(world.consul.call("/config/service-splitter/settling")).rejects.toThrow("404");
    expect(await world.consul.call("/config/service-resolver/settling")).toMatchObject({ DefaultSubset: to });
    expect(await rollouts.settling.state()).toMatchObject({ phase: "ended", ending: { outcome: "promoted" } });
  }

  async function states(): Promise<Record<Service, StoredCanary>> {
    const found = services.map(async (service) => [service, await rollouts[service].state()] as const);
    return Object.fromEntries(await Promise.all(found)) as Record<Service, StoredCanary>;
  }

  function failures(): object[] {
    return loads.map((load) => Object.fromEntries([...load.answers].filter(([key]) => !/^v\d$/.test(key))));
  }

  test("reach the phases that the following tests need", async () => {
    const quick = ["-from", "v1", "-to", "v2", "-steps", "25,100", "-warm-up", "1s"];
    for (const service of ["measuring", "paused", "shifting"] as const)
      rollouts[service] = Rollout.start(world, service, [...quick, "-interval", "120s"]);
    rollouts.withdrawing = Rollout.start(world, "withdrawing", [...quick, "-interval", "7s"]);
    const begun = Object.values(rollouts);
    rollouts.warming = Rollout.start(world, "warming", [
      "-from",
      "v1",
      "-to",
      "v2",
      "-steps",
      "25,100",
      "-warm-up",
      "1h",
    ]);
    await Promise.all(begun.map((rollout) => rollout.says("measuring", { Step: 1 })));
    await rollouts.warming.reaches("warming");
    world.sidecarOf("held-1").process.kill("SIGSTOP");
    expect(await rollouts.paused.command("pause")).toBe("paused: pause\n");
    const split = await world.runAsync("mesh", "split", "paused", "v1=50", "v2=50");
    expect([split.code, split.err.split("\n")]).toEqual([
      1,
      [
        "a canary of paused from v1 to v2 is under way (measuring, paused, at step 1 of 2)",
        expect.stringContaining("`mesh canary abort paused` ends it"),
        "",
      ],
    ]);
    await rollouts.withdrawing.reaches("withdrawing");
    rollouts.shifting.skip();
    await rollouts.shifting.reaches("shifting");
  });

  test("survive a restart of Consul", async () => {
    const { phaseSinceMs: warmingSinceMs } = await rollouts.warming.state();
    await settle("v1", "v2");
    await world.consul.kill();
    await sleep(500);
    await world.consul.run();
    await Promise.all(Object.values(rollouts).map((rollout) => rollout.isHeard()));
    await settled("v2");
    // The lock has survived the restart too, so the step was not started again.
    expect(await rollouts.warming.state()).toMatchObject({ phase: "warming", step: 0, phaseSinceMs: warmingSinceMs });
    expect(failures()).toEqual(services.map(() => ({})));
  });

  test("continue at the same step when their controllers are killed and others take over", async () => {
    await settle("v2", "v1");
    const before = await states();
    const killedMs = performance.now();
    await Promise.all(services.map((service) => rollouts[service].replaceController()));
    const successors = services.filter((service) => service !== "settling");
    await Promise.all(successors.map((service) => rollouts[service].says("resumed-by-successor")));
    expect(performance.now() - killedMs).toBeLessThan(28_000);
    await settled("v1");
    const after = await states();
    for (const service of services) expect([service, after[service].step]).toEqual([service, before[service].step]);
    // After a takeover, a rollout that was warming up or measuring waits again until its shares are in force.
    expect(after.shifting.phase).toMatch(/^(?:shifting|warming|measuring)$/);
    expect([before.warming.phase, after.withdrawing.phase]).toEqual(["warming", "withdrawing"]);
    expect(after.paused.pausedSinceMs).toBe(before.paused.pausedSinceMs);
    await rollouts.warming.reaches("warming");
    expect(failures()).toEqual(services.map(() => ({})));
  });

  test("continue when the control planes of their callers are killed, and end as expected", async () => {
    // This caller goes first, because `shifting` rolls back unless its shares arrive within 30 s of the takeover.
    await world.sidecarOf("held-1").end("SIGKILL");
    await caller("held");
    await settle("v1", "v2");
    await world.sidecarOf("web-1").end("SIGKILL");
    await caller("web");
    await settled("v2");
    expect(await rollouts.withdrawing.end()).toMatchObject({
      code: 2,
      text: expect.stringMatching(/^rolled-back: .*slower: median/),
    });
    await rollouts.shifting.says("applied", { Percent: 100 });
    await rollouts.measuring.says("measuring", { Step: 1 });
    expect(await rollouts.measuring.command("abort")).toBe("measuring: abort\n");
    expect(await rollouts.paused.command("resume")).toBe("paused: resume\n");
    expect(await rollouts.warming.state()).toMatchObject({ phase: "warming", step: 0 });
    for (const service of ["paused", "shifting", "warming"] as const) {
      // An earlier command to skip a step may still be waiting to be carried out.
      await rollouts[service].skipTo("ended");
      expect(await rollouts[service].end()).toMatchObject({ code: 0, text: expect.stringMatching(/^promoted: v2 /) });
    }
    expect(await rollouts.measuring.end()).toMatchObject({ code: 3, text: "aborted: aborted by command" });
    for (const service of ["measuring", "withdrawing"] as const) {
      const { Splits: splits } = await world.consul.call<{ Splits: unknown }>(`/config/service-splitter/${service}`);
      expect(splits).toMatchObject([{ Weight: 100, ServiceSubset: "v1" }, { ServiceSubset: "v2" }]);
    }
    await until("500 requests are sent to each service", () => loads.every((load) => load.sent > 500));
    expect(failures()).toEqual(services.map(() => ({})));
  });
});

/**
 * Registers the services. They all share three processes: a stable one, a new one, and a slow one, which is the new
 * version of `withdrawing`.
 */
async function registerServices(world: MeshWorld): Promise<void> {
  const [stable, fresh, slow] = [
    await world.app("web-1", "web", "v1"),
    await world.app("held-1", "held", "v2"),
    await world.app("slow-1", "slow", "v2"),
  ];
  for (const id of ["web-1", "held-1"]) await world.behave(id, { delayMs: 10 });
  await world.behave("slow-1", { delayMs: SLOW_MS });
  for (const service of services) {
    const newPort = service === "withdrawing" ? slow : fresh;
    await world.config({ Kind: "service-defaults", Name: service, Protocol: "http" });
    for (const [number, port] of [stable, newPort].entries()) {
      const version = {
        ID: `${service}-${number + 1}`,
        Name: service,
        Port: port,
        Meta: { version: `v${number + 1}` },
      };
      await world.consul.call("/agent/service/register", version);
    }
  }
}
