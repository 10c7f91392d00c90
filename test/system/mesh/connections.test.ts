/**
 * These tests run several proxies with a Consul agent that accepts few connections from one address. Consul's setting
 * for this, `http_max_conns_per_client`, is 200 by default.
 */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { component, freeTcpPorts, until } from "#test/support";
import { MeshWorld } from "./world.ts";

const isPresent = component("consul") !== undefined && component("envoy") !== undefined;
const CONNECTIONS_MAX = 44;
const callers = Array.from({ length: 4 }, (_, at) => `web${at}`);

describe.skipIf(!isPresent)("with a Consul agent that accepts few connections", () => {
  let world: MeshWorld;
  const ports = new Map<string, number>();

  beforeAll(async () => {
    world = await MeshWorld.start({ config: { limits: { http_max_conns_per_client: CONNECTIONS_MAX } } });
    const free = await freeTcpPorts(callers.length);
    await world.app("api-1", "api", "v1");
    await world.app("api-2", "api", "v2");
    await world.config({ Kind: "service-defaults", Name: "api", Protocol: "http" });
    for (const [at, name] of callers.entries()) {
      ports.set(name, free[at] ?? 0);
      await world.consul.call("/agent/service/register", { ID: `${name}-1`, Name: name, Port: 1 });
    }
    await Promise.all([world.sidecar("api-1"), world.sidecar("api-2"), ...callers.map(sidecarOf)]);
  });
  afterAll(() => world?.stop());

  function sidecarOf(name: string): Promise<unknown> {
    return world.sidecar(`${name}-1`, ["-upstream", `api:${ports.get(name)}`]);
  }

  /** Sends all traffic to one version, and waits until the named callers get their answers from it. */
  async function moveTo(version: "v1" | "v2", names: readonly string[]): Promise<void> {
    const shares = [`v1=${version === "v1" ? 100 : 0}`, `v2=${version === "v2" ? 100 : 0}`];
    const done = await world.runAsync("mesh", "split", "api", ...shares);
    expect([done.err, done.code]).toEqual(["", 0]);
    for (const name of names)
      await until(`${name} calls ${version}`, async () => {
        const answer = await fetch(`http://127.0.0.1:${ports.get(name)}/`).catch(() => undefined);
        return (await answer?.text()) === version;
      });
  }

  test("every proxy starts and learns of a split", async () => {
    await moveTo("v1", callers);
    await moveTo("v2", callers);
  });

  test("another proxy takes over when the one that relays to Consul is killed", async () => {
    const asking = await until("one proxy relays the queries of all", () => world.relaying());
    await asking.child.end("SIGKILL");
    await moveTo(
      "v1",
      callers.filter((name) => `${name}-1` !== asking.id),
    );
    const next = await until("another one does", () => world.relaying());
    expect(next.id).not.toBe(asking.id);
  });
});
