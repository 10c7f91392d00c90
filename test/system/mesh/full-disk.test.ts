import { chmodSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { component, freeTcpPorts, SmallDisk, until } from "#test/support";
import { MeshWorld } from "./world.ts";

const isPresent = component("consul") !== undefined && component("envoy") !== undefined;
// Only root may mount a disk.
const isRoot = process.getuid?.() === 0;

describe.skipIf(!isPresent || !isRoot)("with the run folder on a full disk", () => {
  let world: MeshWorld;
  let disk: SmallDisk;
  let port: number;

  beforeAll(async () => {
    world = await MeshWorld.start();
    const mounted = SmallDisk.mount(world.runFolder, 1);
    if (typeof mounted === "string") throw new Error(mounted);
    disk = mounted;
    chmodSync(disk.path, 0o700);
    [port] = (await freeTcpPorts(1)) as [number];
    await world.app("api-1", "api", "v1");
    await world.app("web-1", "web", "v1");
    await world.config({ Kind: "service-defaults", Name: "api", Protocol: "http" });
    await Promise.all([world.sidecar("api-1"), world.sidecar("web-1", ["-upstream", `api:${port}`])]);
    await world.goesThrough(port);
  });
  afterAll(async () => {
    await Promise.all(["web-1", "api-1"].map((id) => world.sidecarOf(id).end("SIGINT")));
    disk?.unmount();
    await world?.stop();
  });

  test("proxies keep running and apply changes, and a new one is refused in one line", async () => {
    disk.fill();
    await world.config({ Kind: "service-resolver", Name: "api", ConnectTimeout: "7s" });
    const caller = world.sidecarOf("web-1");
    await until("the caller says so", () => caller.output.includes("cannot be written: ENOSPC"));
    const intention = { SourceName: "web", DestinationName: "api", Action: "deny" };
    await world.consul.call("/connect/intentions", intention, "POST");
    await until("web is refused", async () => (await fetch(`http://127.0.0.1:${port}/`)).status === 403);
    const args = ["mesh", "proxy", "-sidecar-for", "web-1", "-proxy-id", "second", "-envoy", component("envoy") ?? ""];
    const refused = await world.runAsync(...args);
    expect([refused.code, refused.err]).toEqual([1, expect.stringMatching(/^[^\n]*ENOSPC[^\n]*\nhint: [^\n]*\n$/)]);
    disk.free();
    await until(
      "its files are up to date",
      async () => (await world.runAsync("mesh", "config", "-diff", "web-1")).code === 0,
    );
    expect([caller.isAlive, world.sidecarOf("api-1").isAlive]).toEqual([true, true]);
  });
});
