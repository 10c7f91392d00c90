import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { serviceUri } from "#core/mesh";
import { component, freeTcpPorts, until, Load } from "#test/support";
import { MeshWorld } from "./world.ts";

const isPresent = component("consul") !== undefined && component("envoy") !== undefined;

/**
 * All printable ASCII characters except two: Consul issues no certificate for a name with a slash, and accepts no
 * intention for a name with a star. Its HTTP interface refuses control characters.
 */
const printable = Array.from({ length: 95 }, (_, at) => String.fromCharCode(32 + at)).filter(
  (each) => !"/*".includes(each),
);
const everyCharacter = `a${[...printable, "ä", "€", "😀"].join("")}z`;

describe.skipIf(!isPresent)("a service whose name has every character that Consul allows", () => {
  let world: MeshWorld;
  let portToApi: number;
  let portToOdd: number;

  beforeAll(async () => {
    world = await MeshWorld.start();
    [portToApi, portToOdd] = (await freeTcpPorts(2)) as [number, number];
    await world.app("api-1", "api", "v1");
    await world.app("odd-1", everyCharacter, "v1");
    // Set the protocol now. Changing it closes connections, which would fail the requests that the tests count.
    for (const Name of ["api", everyCharacter])
      await world.config({ Kind: "service-defaults", Name, Protocol: "http" });
    const file = join(world.folder, "proxy.json");
    writeFileSync(file, JSON.stringify({ Upstreams: [{ DestinationName: everyCharacter, LocalBindPort: portToOdd }] }));
    await Promise.all([
      world.sidecar("api-1", ["-proxy", file]),
      world.sidecar("odd-1", ["-upstream", `api:${portToApi}`]),
    ]);
    await world.goesThrough(portToApi);
  });
  afterAll(() => world?.stop());

  async function intend(SourceName: string, Action: "allow" | "deny"): Promise<void> {
    await world.consul.call("/connect/intentions", { SourceName, DestinationName: "api", Action }, "POST");
  }

  async function status(): Promise<number> {
    return (await fetch(`http://127.0.0.1:${portToApi}/`)).status;
  }

  test("has the identity that Consul writes into its certificate", async () => {
    const { TrustDomain: trustDomain } = await world.consul.call<{ TrustDomain: string }>("/connect/ca/roots");
    const path = `/agent/connect/ca/leaf/${encodeURIComponent(everyCharacter)}`;
    const { ServiceURI: uri } = await world.consul.call<{ ServiceURI: string }>(path);
    expect(serviceUri(trustDomain, "dc1", everyCharacter)).toBe(uri);
  });

  test("can be called by others", () => world.goesThrough(portToOdd));

  test("can be split between versions, and the requests of its callers are counted", async () => {
    const load = new Load(portToOdd, 100);
    const split = await world.runAsync("mesh", "split", "-wait", everyCharacter, "v1=100");
    await load.stop();
    expect([split.err, split.code]).toEqual(["", 0]);
    expect(split.out).toMatch(/Applied by api-1-sidecar-proxy\n.*\nConfirmed by \d+ requests/);
    expect(load.failures).toBe(0);
  });

  test("is allowed or denied by intentions that name it", async () => {
    await intend("*", "deny");
    await until("nobody is let in", async () => (await status()) === 403);
    await intend(everyCharacter, "allow");
    await until("it is let in", async () => (await status()) === 200);
    for (const { ID: id } of await world.consul.call<{ ID: string }[]>("/connect/intentions"))
      await world.consul.call(`/connect/intentions/${id}`, undefined, "DELETE");
    await intend(everyCharacter, "deny");
    await until("it is refused", async () => (await status()) === 403);
    expect(world.run("mesh", "check", everyCharacter, "api")).toMatchObject({ code: 2 });
  });
});
