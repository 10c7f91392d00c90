/** These tests run the mesh with a real Consul and real Envoys: two versions of a service and one caller. */
import { existsSync, readdirSync, rmSync } from "node:fs";
import { spawnSync } from "node:child_process";
import { request } from "node:http";
import { connect } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { EnvoyAdmin } from "#integrations/envoy-admin";
import { component, freeTcpPorts, until, Load } from "#test/support";
import { type Child, MeshWorld } from "./world.ts";

const isPresent = component("consul") !== undefined && component("envoy") !== undefined;
/** The number of requests in a burst. It exceeds Envoy's default limit of 1,024 pending requests. */
const BURST = 1_400;

describe.skipIf(!isPresent)("two versions behind one caller", () => {
  let world: MeshWorld;
  let port: number;
  let adminPort: number;

  beforeAll(async () => {
    world = await MeshWorld.start();
    [port, adminPort] = (await freeTcpPorts(2)) as [number, number];
    await world.app("api-1", "api", "v1");
    await world.app("api-2", "api", "v2");
    await world.app("web-1", "web", "v1");
    await world.config({ Kind: "service-defaults", Name: "api", Protocol: "http" });
    await Promise.all([
      world.sidecar("api-1"),
      world.sidecar("api-2"),
      world.sidecar("web-1", ["-upstream", `api:${port}`, "-admin-bind", `127.0.0.1:${adminPort}`]),
    ]);
    await world.goesThrough(port);
  });
  afterAll(() => world?.stop());

  function adminOf(id: string): EnvoyAdmin {
    return new EnvoyAdmin({ socketPath: join(world.envoyOf(id).folder, "admin.sock") });
  }

  test("Envoy accepts every bootstrap file", () => {
    const records = world.records();
    expect(records).toHaveLength(3);
    for (const { folder } of records) {
      const file = join(folder, "bootstrap.json");
      const checked = spawnSync(component("envoy") ?? "", ["--mode", "validate", "-c", file], { encoding: "utf8" });
      expect([checked.status, checked.stdout.trim()]).toEqual([0, `configuration '${file}' OK`]);
    }
  });

  test("after a change of a service's protocol, `mesh config -diff` reports nothing", async () => {
    /** Changes the protocol of `api`, and waits until the Envoys use it. */
    const change = async (protocol: "tcp" | "http"): Promise<void> => {
      await world.config({ Kind: "service-defaults", Name: "api", Protocol: protocol });
      for (const id of ["web-1", "api-1", "api-2"])
        await until(`${id} uses ${protocol}`, async () => {
          const dump = await adminOf(id).call("/config_dump?resource=dynamic_listeners");
          return dump.ok && dump.value.includes("http_connection_manager") === (protocol === "http");
        });
    };
    await change("tcp");
    for (const id of ["web-1", "api-1"])
      expect(await world.runAsync("mesh", "config", "-diff", id)).toMatchObject({
        out: `${id}-sidecar-proxy has the configuration that was sent to it\n`,
        code: 0,
      });
    await change("http");
    await world.goesThrough(port);
  });

  test("-admin-bind opens Envoy's admin interface on a port", async () => {
    expect(await (await fetch(`http://127.0.0.1:${adminPort}/ready`)).text()).toBe("LIVE\n");
  });

  test("no request fails in a burst to a service whose proxies are stopped for a moment", async () => {
    const called = ["api-1", "api-2"].map((id) => world.envoyOf(id).pid);
    for (const pid of called) process.kill(pid, "SIGSTOP");
    const answers = Promise.all(Array.from({ length: BURST }, () => statusOnNewConnection(port)));
    const admin = adminOf("web-1");
    await until("all wait, or were refused", async () => {
      const waiting = await admin.counters(
        "^cluster\\.api\\..*\\.upstream_rq_(active|pending_active|pending_overflow)$",
      );
      return waiting.ok && [...waiting.value.values()].reduce((sum, count) => sum + count, 0) >= BURST;
    }).finally(() => {
      for (const pid of called) process.kill(pid, "SIGCONT");
    });
    expect((await answers).filter((status) => status !== 200)).toEqual([]);
  });

  test("a sidecar has the metadata of its service, even after that metadata changes", async () => {
    const meta = async (): Promise<object> => {
      const read = await world.consul.call<{ Meta: object }>("/agent/service/web-1-sidecar-proxy");
      return read.Meta;
    };
    expect(await meta()).toEqual({ version: "v1" });
    const app = world.apps.get("web-1");
    const changed = { ID: "web-1", Name: "web", Port: app?.port, Meta: { version: "v1", team: "a" } };
    await world.consul.call("/agent/service/register", changed);
    await until("the sidecar follows", async () => JSON.stringify(await meta()).includes("team"));
  });

  test("with shares of 90 and 10 %, 10,000 requests are split accordingly, within 1.5 percentage points", async () => {
    const split = world.run("mesh", "split", "-wait", "api", "v1=90", "v2=10");
    expect([split.err, split.code]).toEqual(["", 0]);
    expect(split.out).toContain("api: v1=90 v2=10\nApplied by web-1-sidecar-proxy\n");
    expect(split.out).toContain("Not confirmed by traffic (0 requests)\n");
    const load = new Load(port, 0);
    await load.burst(10_000);
    await load.stop();
    expect(load.failures).toBe(0);
    expect(load.count("v2") / 10_000).toBeGreaterThan(0.085);
    expect(load.count("v2") / 10_000).toBeLessThan(0.115);
  });

  test("no request fails while the shares change under 500 requests a second, and traffic confirms the shares", async () => {
    expect(world.run("mesh", "split", "-wait", "api", "v1=100", "v2=0")).toMatchObject({ err: "", code: 0 });
    const load = new Load(port, 500);
    await sleep(1_000);
    const requests: number[] = [];
    for (const shares of [
      ["v1=50", "v2=50"],
      ["v1=0", "v2=100"],
      ["v1=100", "v2=0"],
      ["v1=0", "v2=100"],
    ]) {
      const done = await world.runAsync("mesh", "split", "-wait", "api", ...shares);
      expect([done.err, done.code]).toEqual(["", 0]);
      requests.push(Number(/Confirmed by (\d+) requests/.exec(done.out)?.[1]));
    }
    // The quickest confirmation needs fewer than 400 requests, which is less than a second at this rate.
    expect(Math.min(...requests)).toBeLessThan(400);
    await until("2,000 requests are sent", () => load.sent > 2_000);
    await load.stop();
    expect(load.failures).toBe(0);
  });

  test("a wrong split is refused before anything is written", async () => {
    const before = await world.consul.call("/config/service-splitter/api");
    expect(world.run("mesh", "split", "api", "v1=95", "v2=6").err).toContain("add up to 101 per cent");
    expect(world.run("mesh", "split", "api", "v1=95", "v3=5").err).toContain(
      'no sidecar of the service has version = "v3"',
    );
    expect(world.run("mesh", "split", "web", "v1=95", "v2=5").err).toContain("web speaks tcp");
    expect(await world.consul.call("/config/service-splitter/api")).toEqual(before);
    await world.config({ Kind: "service-splitter", Name: "api", Splits: [{ Weight: 100, ServiceSubset: "v1" }] });
    expect(world.run("mesh", "split", "api", "v1=95", "v2=5").err).toContain(
      "service-splitter/api was not written by drover",
    );
    expect(world.run("mesh", "split", "-force", "api", "v1=95", "v2=5").code).toBe(0);
  });

  test("`mesh status`, `mesh config` and `mesh check` describe the running mesh", async () => {
    const status = world.run("mesh", "status");
    expect(status.out.split("\n").map((line) => line.split(/ {2,}/))).toMatchObject([
      ["Proxy", "Service", "Port", "State", "Envoy", "Clusters/Listeners/Routes", "Refused"],
      ["api-1-sidecar-proxy", "api", expect.any(String), "connected", expect.any(String), "1/1/1", "0"],
      ["api-2-sidecar-proxy", "api", expect.any(String), "connected", expect.any(String), "1/1/1", "0"],
      ["web-1-sidecar-proxy", "web", expect.any(String), "connected", expect.any(String), "3/2/1", "0"],
      [""],
    ]);
    const json = world.run("mesh", "status", "-t", "{{range .}}{{.ProxyID}} {{.State}}\n{{end}}");
    expect(json.out).toContain("web-1-sidecar-proxy connected\n");
    for (const id of ["web-1", "api-1", "api-2"])
      expect(world.run("mesh", "config", "-diff", id)).toMatchObject({
        code: 0,
        out: `${id}-sidecar-proxy has the configuration that was sent to it\n`,
      });
    expect(JSON.parse(world.run("mesh", "config", "web-1").out)).toHaveProperty(["route api", "name"], "api");
    expect(world.run("mesh", "config", "nobody").err).toContain('no proxy "nobody" runs on this machine');
    const intention = { SourceName: "*", DestinationName: "api", Action: "deny" };
    const made = await world.consul.call<{ ID: string }>("/connect/intentions", intention, "POST");
    expect(world.run("mesh", "check", "web", "api")).toMatchObject({
      code: 2,
      out: `web => api: denied by the intention * => api (precedence 8, ${made.ID})\n`,
    });
    await world.consul.call(`/connect/intentions/${made.ID}`, undefined, "DELETE");
    expect(world.run("mesh", "check", "web", "api")).toMatchObject({
      code: 0,
      out: "web => api: allowed by default: no intention names them\n",
    });
  });

  test("intentions take effect as soon as they are created or deleted", async () => {
    const status = async (): Promise<number> => (await fetch(`http://127.0.0.1:${port}/`)).status;
    const made = await world.consul.call<{ ID: string }>(
      "/connect/intentions",
      { SourceName: "web", DestinationName: "api", Action: "deny" },
      "POST",
    );
    await until("web is refused", async () => (await status()) === 403);
    await world.consul.call(`/connect/intentions/${made.ID}`, undefined, "DELETE");
    await until("web is let in again", async () => (await status()) === 200);
    // Both sidecars of api must have applied the change.
    await until("both let it in", async () => {
      const codes = await Promise.all(Array.from({ length: 50 }, status));
      return codes.every((code) => code === 200);
    });
  });

  test("root and service certificates are replaced under load without a lost request", async () => {
    const load = new Load(port, 200);
    await sleep(500);
    const roots = await world.consul.call<{ ActiveRootID: string }>("/connect/ca/roots");
    const key = spawnSync("openssl", ["ecparam", "-name", "prime256v1", "-genkey", "-noout"], {
      encoding: "utf8",
    }).stdout;
    await world.consul.call("/connect/ca/configuration", {
      Provider: "consul",
      Config: {
        PrivateKey: key,
        RootCert: "",
        LeafCertTTL: "72h",
        RotationPeriod: "2160h",
        IntermediateCertTTL: "8760h",
      },
    });
    const active = await until("there is a new root", async () => {
      const now = await world.consul.call<{ ActiveRootID: string }>("/connect/ca/roots");
      return now.ActiveRootID !== roots.ActiveRootID && now.ActiveRootID;
    });
    expect(active).not.toBe(roots.ActiveRootID);
    const serial = certificateOf(world, "api-1");
    await until("the leaf is a new one", () => certificateOf(world, "api-1") !== serial, 60_000);
    await sleep(2_000);
    await load.stop();
    expect(Object.fromEntries(load.answers)).toEqual({ v1: load.count("v1"), v2: load.count("v2") });
    expect(load.sent).toBeGreaterThan(400);
  });

  test("no request fails when a control plane is killed, and the next one adopts the running Envoy", async () => {
    const load = new Load(port, 200);
    const before = world.envoyOf("web-1").pid;
    await Promise.all(["web-1", "api-1"].map((id) => world.sidecarOf(id).end("SIGKILL")));
    await sleep(1_000);
    expect((await world.runAsync("mesh", "status")).out).toContain(`end its Envoy with \`kill ${before}\``);
    await Promise.all([world.sidecar("web-1", ["-upstream", `api:${port}`]), world.sidecar("api-1")]);
    expect(world.envoyOf("web-1").pid).toBe(before);
    await until("it says so", () => world.sidecarOf("web-1").output.includes("adopted the running Envoy"));
    // The tests give every new sidecar a different port, so this one differs from the port of the running Envoy.
    expect(world.sidecarOf("web-1").output).toMatch(
      /the running Envoy keeps port \d+; to use port \d+, stop this proxy normally/,
    );
    // Nothing has changed for this Envoy, so it is sent nothing; it must still count as healthy.
    await sleep(3_000);
    expect(await world.isHealthy("api-1", world.sidecarOf("api-1"))).toBe(true);
    const done = await world.runAsync("mesh", "split", "-wait", "api", "v1=20", "v2=80");
    expect([done.err, done.code]).toEqual(["", 0]);
    const second = world.drover(["mesh", "proxy", "-sidecar-for", "web-1", "-envoy", component("envoy") ?? ""]);
    await until("a second one is refused", () => !second.isAlive);
    expect(second.output).toContain("the sidecar web-1-sidecar-proxy is already run by process");
    await load.stop();
    expect(load.failures).toBe(0);
  });

  test("a killed Envoy is restarted within seconds, with the same shares", async () => {
    process.kill(world.envoyOf("web-1").pid, "SIGKILL");
    const began = Date.now();
    await until(
      "it serves again",
      async () => (await fetch(`http://127.0.0.1:${port}/`).catch(() => undefined))?.status === 200,
    );
    expect(Date.now() - began).toBeLessThan(4_000);
    const load = new Load(port, 0);
    await load.burst(1_000);
    await load.stop();
    expect(load.failures).toBe(0);
    expect(Math.abs(load.count("v2") / 1_000 - 0.8)).toBeLessThan(0.08);
  });

  test("a proxy whose Envoy hangs is taken out of use until Envoy answers again", async () => {
    const { pid } = world.envoyOf("api-2");
    const isHealthy = (): Promise<boolean> => world.isHealthy("api-2", world.sidecarOf("api-2"));
    process.kill(pid, "SIGSTOP");
    await until("Consul knows it", async () => !(await isHealthy()), 60_000).finally(() =>
      process.kill(pid, "SIGCONT"),
    );
    expect(world.sidecarOf("api-2").output).toContain("Envoy does not answer, so its service gets no requests");
    await until("it is used again", isHealthy);
    await world.goesThrough(port);
  });

  test("traffic continues while Consul is down, and later changes arrive when it is back", async () => {
    const load = new Load(port, 200);
    await world.consul.kill();
    await sleep(2_000);
    await world.consul.run();
    await until("the sidecars are healthy", async () => world.isHealthy("web-1", world.sidecarOf("web-1")));
    const done = await world.runAsync("mesh", "split", "-wait", "api", "v1=70", "v2=30");
    expect([done.err, done.code]).toEqual(["", 0]);
    await load.stop();
    expect(load.failures).toBe(0);
  });

  test("sidecars wait for their services if the Consul agent comes back without them", async () => {
    const ids = ["api-1", "api-2", "web-1"];
    await world.consul.kill();
    for (const name of ["services", "checks"]) rmSync(join(world.consul.folder, "data", name), { recursive: true });
    await world.consul.run();
    const services = (): Promise<Record<string, object>> => world.consul.call("/agent/services");
    await until("the sidecars register again", async () => {
      const known = await services();
      return ids.every((id) => known[`${id}-sidecar-proxy`] !== undefined);
    }).catch((error: Error) => {
      throw new Error(
        [error.message, ...ids.map((id) => `${id}:\n${world.sidecarOf(id).output.slice(-1000)}`)].join("\n"),
      );
    });
    expect(Object.keys(await services())).not.toContain("web-1");
    for (const id of ids) await world.register(id);
    for (const id of ids) await until(`${id} is healthy`, () => world.isHealthy(id, world.sidecarOf(id)));
    await world.goesThrough(port);
  });

  test("no request fails if Consul is down for so long that the proxies' checks expire", async () => {
    // Shorten the checks, whose usual 30 s would slow this test down. This is repeated until it sticks, because a proxy
    // may still register again after the previous test, which restores its usual check.
    const ids = ["api-1", "api-2"].map((id) => `${id}-sidecar-proxy`);
    await until("both have short checks that pass", async () => {
      const checks = await world.consul.call<Record<string, { Name: string; Status: string }>>("/agent/checks");
      const others = ids.filter((id) => checks[`drover-mesh:${id}`]?.Name !== "short");
      for (const id of others) {
        const check = { ID: `drover-mesh:${id}`, Name: "short", ServiceID: id, TTL: "3s", Status: "passing" };
        await world.consul.call("/agent/check/register", check);
      }
      return others.length === 0 && ids.every((id) => checks[`drover-mesh:${id}`]?.Status === "passing");
    });
    const load = new Load(port, 200);
    const caller = world.sidecarOf("web-1");
    const heardBefore = caller.output.split("Consul answers again").length;
    // Suspend the control planes of `api` for a while, so that the caller sees their expired checks before they report
    // again, as it would on a busy machine.
    const reporting = ["api-1", "api-2"].map((id) => world.sidecarOf(id).process);
    await world.consul.kill();
    for (const process of reporting) process.kill("SIGSTOP");
    await sleep(4_000);
    await world.consul.run();
    const isHeard = (): boolean => caller.output.split("Consul answers again").length > heardBefore;
    await until("the caller hears of it", isHeard, 60_000);
    await until("the catalogue shows that both checks have expired", async () => {
      const rows = await world.consul.call<{ Checks: { Status: string }[] }[]>("/health/connect/api?consistent");
      return rows.length === 2 && rows.every((row) => row.Checks.some(({ Status: status }) => status === "critical"));
    });
    await sleep(1_000);
    for (const process of reporting) process.kill("SIGCONT");
    await until("the sidecars are healthy", async () => world.isHealthy("api-1", world.sidecarOf("api-1")));
    const { sent } = await load.stop();
    expect([load.failures, sent > 1_000]).toEqual([0, true]);
  });

  test("`mesh split -clear` removes the entries without a lost request", async () => {
    const load = new Load(port, 200);
    const cleared = await world.runAsync("mesh", "split", "-clear", "api");
    expect([cleared.err, cleared.code, cleared.out]).toEqual([
      "",
      0,
      "Cleared service-splitter/api\nCleared service-resolver/api\n" +
        "All instances of api get requests now, whatever their version\n",
    ]);
    await sleep(1_000);
    await load.stop();
    expect(load.failures).toBe(0);
    await expect(world.consul.call("/config/service-splitter/api")).rejects.toThrow("404");
  });

  describe("a caller's sidecar with an open request", () => {
    let open: Promise<number | undefined>;
    let sidecar: Child;

    beforeEach(async () => {
      sidecar = world.sidecarOf("web-1").isAlive
        ? world.sidecarOf("web-1")
        : await world.sidecar("web-1", ["-upstream", `api:${port}`]);
      await world.goesThrough(port);
      await hang(true);
      const before = await seen();
      open = statusOnNewConnection(port).catch(() => undefined);
      await until("the request is open", async () => (await seen()) > before);
    });
    afterEach(() => hang(false));

    async function hang(hangs: boolean): Promise<void> {
      for (const id of ["api-1", "api-2"]) await world.behave(id, { hangs });
    }

    async function seen(): Promise<number> {
      const counts = ["api-1", "api-2"].map(async (id) => {
        const answer = await fetch(`http://127.0.0.1:${world.apps.get(id)?.port}/seen`);
        return ((await answer.json()) as { count: number }).count;
      });
      return (await Promise.all(counts)).reduce((sum, count) => sum + count, 0);
    }

    function isRefused(): Promise<boolean> {
      return new Promise((resolve) => {
        const socket = connect({ host: "127.0.0.1", port }, () => resolve(false));
        socket.once("error", () => resolve(true)).once("close", () => socket.destroy());
        socket.end();
      });
    }

    test("finishes the request after Ctrl-C, while new connections are refused", async () => {
      const ended = sidecar.end("SIGINT");
      await until("no new connection is accepted", isRefused);
      await hang(false);
      expect([await open, await ended]).toEqual([200, 0]);
    });

    test("exits at once after a second Ctrl-C, and leaves nothing behind", async () => {
      const { pid, folder } = world.envoyOf("web-1");
      const ended = sidecar.end("SIGINT");
      await until("it waits", () => sidecar.output.includes("waiting for open requests"));
      sidecar.process.kill("SIGINT");
      expect([await ended, await open]).toEqual([130, undefined]);
      await until("its Envoy has ended", () => !existsSync(`/proc/${pid}`));
      expect(existsSync(folder)).toBe(false);
      expect(Object.keys(await world.consul.call<object>("/agent/services"))).not.toContain("web-1-sidecar-proxy");
    });
  });

  test("a sidecar exits and cleans up on Ctrl-C, and also when its service is deregistered", async () => {
    const { pid } = world.envoyOf("api-2");
    expect(await world.sidecarOf("api-2").end("SIGINT")).toBe(0);
    expect(existsSync(`/proc/${pid}`)).toBe(false);
    const services = await world.consul.call<object>("/agent/services");
    expect(Object.keys(services)).not.toContain("api-2-sidecar-proxy");
    await world.consul.call("/agent/service/deregister/api-1", "", "PUT");
    const left = world.sidecarOf("api-1");
    await until("it leaves by itself", () => !left.isAlive);
    expect([left.process.exitCode, left.output.includes("the service was deregistered")]).toEqual([0, true]);
    expect(readdirSync(world.runFolder, { withFileTypes: true }).filter((entry) => entry.isDirectory())).toEqual([]);
  });

  test.each([
    [["-sidecar-for", "nobody"], 'no service with the ID "nobody" is registered'],
    [["-sidecar-for", "web-1", "-service", "api"], "web-1 is an instance of web, not of api"],
    [["-sidecar-for", "web-1", "-envoy", "/no/envoy"], "no Envoy at /no/envoy"],
    [["-sidecar-for", "web-1", "-envoy", "/bin/true"], "does not report a version of Envoy"],
    [["-sidecar-for", "web-1", "-upstream", "api"], '-upstream "api" is not NAME:PORT'],
    [["-sidecar-for", "web-1", "-upstream", "a:1", "-upstream", "b:1"], "upstreams a and b both want 127.0.0.1:1"],
    [["-sidecar-for", "web-1", "-consul-addr", "http://127.0.0.1:1"], "ECONNREFUSED 127.0.0.1:1"],
    [["-sidecar-for", "web-1", "-consul-addr", "ftp://x"], '"ftp://x" is not the address of a Consul agent'],
  ])("`mesh proxy` with %j reports the mistake in one line", (args, message) => {
    const envoy = args.includes("-envoy") ? [] : ["-envoy", component("envoy") ?? ""];
    const refused = world.run("mesh", "proxy", ...envoy, ...args);
    expect([refused.code, refused.err.split("\n")[0]]).toEqual([1, expect.stringContaining(message)]);
  });
});

function statusOnNewConnection(port: number): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    const sent = request({ host: "127.0.0.1", port, agent: false }, (answer) => {
      answer.resume();
      answer.once("end", () => resolve(answer.statusCode));
    });
    sent.once("error", reject).end();
  });
}

function certificateOf(world: MeshWorld, id: string): string {
  const socket = join(world.envoyOf(id).folder, "admin.sock");
  const asked = spawnSync("curl", ["-s", "--unix-socket", socket, "http://admin/certs"], { encoding: "utf8" });
  const { certificates } = JSON.parse(asked.stdout) as { certificates: { cert_chain?: { serial_number: string }[] }[] };
  return certificates[0]?.cert_chain?.[0]?.serial_number ?? "";
}
