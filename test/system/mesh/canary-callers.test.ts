/**
 * In these tests, the services `api` and `shop` call each other, and `web` calls both. `api` and `shop` have two
 * instances each, and `web` has one, so three proxies call each of the two services. Both have a rollout at the same
 * time.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { component, freeTcpPorts, Load } from "#test/support";
import { Rollout } from "./rollout.ts";
import { MeshWorld } from "./world.ts";

const isPresent = component("consul") !== undefined && component("envoy") !== undefined;
const services = ["api", "shop"] as const;
type Service = (typeof services)[number];
const callersOf: Readonly<Record<Service, readonly string[]>> = {
  api: ["shop-1", "shop-2", "web-1"],
  shop: ["api-1", "api-2", "web-1"],
};
/** With these options, a rollout decides within seconds: about ninety requests rule out an error rate of 10 %. */
const plan = ["-from", "v1", "-to", "v2", "-interval", "4s", "-warm-up", "1s", "-max-errors", "10"];

describe.skipIf(!isPresent)("two canaries at once, each with three callers", () => {
  let world: MeshWorld;
  const ports = new Map<string, number>();
  let loads: Load[] = [];

  beforeAll(async () => {
    world = await MeshWorld.start();
    for (const service of services) {
      await world.config({ Kind: "service-defaults", Name: service, Protocol: "http" });
      for (const number of [1, 2]) await world.app(`${service}-${number}`, service, `v${number}`);
    }
    await world.app("web-1", "web", "v1");
    // With a delay of this size, the additional delays of a busy machine hardly matter.
    for (const id of ["api-1", "api-2", "shop-1", "shop-2"]) await world.behave(id, { delayMs: 60 });
    const pairs = services.flatMap((service) => callersOf[service].map((caller) => [caller, service] as const));
    const free = await freeTcpPorts(pairs.length);
    for (const [at, pair] of pairs.entries()) ports.set(pair.join(), free[at] ?? 0);
    await Promise.all(["api-1", "api-2", "shop-1", "shop-2", "web-1"].map(sidecar));
    await Promise.all([...ports.values()].map((port) => world.goesThrough(port)));
  });
  afterEach(stopLoads);
  afterAll(() => world?.stop());

  function sidecar(id: string): Promise<unknown> {
    const called = services.filter((service) => callersOf[service].includes(id));
    return world.sidecar(
      id,
      called.flatMap((service) => ["-upstream", `${service}:${ports.get([id, service].join())}`]),
    );
  }

  function load(service: Service, perSecond: (caller: string) => number): Load[] {
    const begun = callersOf[service].map(
      (caller) => new Load(ports.get([caller, service].join()) ?? 0, perSecond(caller), 2_000),
    );
    loads.push(...begun);
    return begun;
  }

  async function stopLoads(): Promise<void> {
    await Promise.all(loads.map((each) => each.stop()));
    loads = [];
  }

  test("a good version is promoted, and one that fails only for a caller with little traffic is rolled back", async () => {
    await world.behave("shop-2", { failsFor: "web" });
    load("api", () => 20);
    load("shop", (caller) => (caller === "web-1" ? 3 : 40));
    const [api, shop] = services.map((service) => Rollout.start(world, service, [...plan, "-steps", "50,100"]));
    const [equal, broken] = await Promise.all([api?.end(), shop?.end()]);
    expect(equal).toMatchObject({ code: 0, text: expect.stringMatching(/^promoted: v2 has passed every step/) });
    expect(broken).toMatchObject({
      code: 2,
      text: expect.stringMatching(/^rolled-back: for web-1-sidecar-proxy: (\d+) of \1 failed: at least 10 %/),
    });
    await world.behave("shop-2", { failsFor: "" });
    expect(world.run("mesh", "split", "-clear", "api").code).toBe(0);
  });

  test("a version that never answers fails a check, and a rollout that loses its traffic is not promoted", async () => {
    await world.behave("shop-2", { hangs: true });
    const stopping = load("api", () => 10);
    load("shop", () => 10);
    const api = Rollout.start(world, "api", [...plan, "-steps", "10,100", "-max-hold", "12s"]);
    const shop = Rollout.start(world, "shop", [...plan, "-steps", "20,100"]);
    await api.says("measuring");
    await sleep(1_000);
    await Promise.all(stopping.map((each) => each.stop()));
    const [silent, hanging] = await Promise.all([api.end(), shop.end()]);
    expect(silent).toMatchObject({ code: 2, text: expect.stringContaining("still inconclusive after 12 s") });
    expect(hanging).toMatchObject({
      code: 2,
      text: expect.stringMatching(/\d+ of \d+ failed \(\d+ without an answer\)/),
    });
    await world.behave("shop-2", { hangs: false });
  });

  test("a rollout survives a restart of Consul while it starts and while it waits for approval", async () => {
    expect(world.run("mesh", "split", "-clear", "api").code).toBe(0);
    const begun = load("api", () => 10);
    // The caller's control plane is suspended, so that its Envoy does not learn the shares and the rollout stays in its
    // first phase.
    const held = world.sidecarOf("web-1").process;
    held.kill("SIGSTOP");
    const api = Rollout.start(world, "api", [...plan, "-steps", "50,100", "-gate", "50"]);
    await api.says("begun");
    await restartConsul(api);
    expect(await api.state()).toMatchObject({ phase: "starting" });
    held.kill("SIGCONT");
    await api.reaches("waiting");
    await restartConsul(api);
    expect(await api.state()).toMatchObject({ phase: "waiting" });
    expect(await api.command("approve")).toBe("api: approve\n");
    await api.says("applied", { Percent: 50 });
    expect(await api.command("abort")).toBe("api: abort\n");
    expect(await api.end()).toMatchObject({ code: 3, text: "aborted: aborted by command" });
    await stopLoads();
    expect(begun.map((each) => each.failures)).toEqual([0, 0, 0]);
  });

  async function restartConsul(rollout: Rollout): Promise<void> {
    await world.consul.kill();
    await sleep(500);
    await world.consul.run();
    await rollout.isHeard();
  }
});
