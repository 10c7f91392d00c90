import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { checkout, component, ContainerDaemon, until } from "#test/support";
import { canRun } from "../network/machine.ts";
import { type Alloc, APP, block, ConnectRegion, portOf, task } from "./region.ts";

const region = new ConnectRegion();
const { machine } = region;
let web: Alloc;

const bridge = (...lines: string[]) => block("network", 'mode = "bridge"', ...lines);
const host = block("network", 'port "http" {}');
const app = (port: string, name: string, upstream = "") => task(process.execPath, APP, port, name, upstream);
const httpd = (port: string, page: string) =>
  task("/bin/sh", "-c", `echo ${page} >local/index.html; exec busybox httpd -f -p ${port} -h local`);
const service = (name: string, port: string, connect: string, ...more: string[]) =>
  block("service", `name = "${name}"`, `port = "${port}"`, block("connect", connect), ...more);
const sidecar = (...proxy: string[]) => block("sidecar_service", block("proxy", ...proxy));
const gateway = (kind: string, ...lines: string[]) => block("gateway", block(kind, ...lines));
const upstream = (name: string, ...more: string[]) => block("upstreams", `destination_name = "${name}"`, ...more);
const check = block("check", 'type = "http"', 'path = "/"', "expose = true", 'interval = "1s"', 'timeout = "20s"');
const api = (version: string) =>
  bridge() +
  service("api", "8080", sidecar(), check) +
  app("8080", version) +
  block("update", "canary = 1", "auto_promote = true");

async function run(name: string, group: string): Promise<Alloc> {
  await region.register(name, group);
  return region.healthy(name);
}

function admin({ ID }: Alloc, path: string): Promise<string> {
  return machine.shell(`ip netns exec ${ID} curl -s --noproxy '*' 127.0.0.2:19001${path}`);
}

/** Fetches a page with the network and the /etc/hosts of an allocation's `httpd`. */
function inside({ ID }: Alloc, url: string): Promise<string | undefined> {
  const pid = `$(ip netns pids ${ID} | xargs ps -o pid=,comm= -p | awk '/busybox/ {print $1; exit}')`;
  return machine.shell(`nsenter -n -m -t ${pid} curl -s -m 20 --noproxy '*' ${url}`).catch(() => undefined);
}

const isAvailable = canRun && component("consul") && component("envoy") && ContainerDaemon.isAvailable("docker");

describe.runIf(isAvailable)("jobs with connect blocks", () => {
  beforeAll(async () => {
    await region.start();
    await region.allow("web", "api");
    await region.command("namespace", "apply", "rival");
    await run("api", api("v1"));
    const caller = app("${NOMAD_PORT_http}", "web", "${NOMAD_UPSTREAM_ADDR_api}");
    web = await run("web", host + service("web", "http", sidecar(upstream("api"))) + caller);
  });
  afterAll(() => region.stop());

  test("a sidecar in host mode reaches one in bridge mode, and the commands show both", async () => {
    expect(Object.keys(await region.tally(web))).toEqual(["v1"]);
    const [status, difference, json] = await Promise.all([
      region.command("mesh", "status", "api"),
      region.command("mesh", "config", "-diff", web.ID.slice(0, 8)),
      machine.agent.call<{ Counters: Record<string, number> }[]>(`/v1/client/allocation/${web.ID}/proxies`),
    ]);
    expect(status).toMatch(/^api-[\da-f]{8} +api +\d+ +connected +1\.\d+/m);
    expect(difference).toContain("has the configuration that was sent");
    expect(Object.keys(json[0]?.Counters ?? {}).join()).toMatch(/cluster\.api\.default\.\S+upstream_rq_total/);
    expect(await machine.shell("ss -Hltn src 127.0.0.2")).toBe("");
  });

  test("no request fails while the agent is killed, a version is rolled out, and the certificates rotate", async () => {
    const envoys = () => machine.shell("ss -Hltnp | grep -o '\"envoy\",pid=[0-9]*' | sort -u");
    const before = await envoys();
    await machine.agent.kill();
    await region.tally(web, ((await region.tally(web))["v1"] ?? 0) + 25);
    await machine.startAgent();
    await region.register("api", api("v2"));
    await until("version 1 has stopped", async () => {
      const all = await machine.agent.call<Alloc[]>("/v1/job/api/allocations");
      return all.some(({ ClientStatus }) => ClientStatus === "complete");
    });
    const current = await region.healthy("api");
    const serial = async () => /"cert_chain"[^]*?"serial_number": "(\w+)"/.exec(await admin(current, "/certs"))?.[1];
    const old = await serial();
    const PrivateKey = execFileSync("openssl", "ecparam -name prime256v1 -genkey -noout".split(" ")).toString();
    const Config = { PrivateKey, RootCert: "", LeafCertTTL: "72h", IntermediateCertTTL: "8760h" };
    await region.consul.call("/connect/ca/configuration", { Provider: "consul", Config });
    await until("the certificate is new", async () => ![old, undefined].includes(await serial()), 90_000, 500);
    const { v1 = 0, v2 = 0 } = await region.tally(web);
    expect(Object.keys(await region.tally(web, v1 + v2 + 25))).toEqual(["v1", "v2"]);
    expect([before !== "", await envoys()]).toEqual([true, before]);
  });

  test.concurrent("a service without an intention is denied; its sidecar runs from an image", async () => {
    const image = block("sidecar_task", block("config", `image = "${await region.envoyImage()}"`));
    const connect = sidecar(upstream("api", "local_bind_port = 9000")) + image;
    const stranger = await run(
      "stranger",
      bridge() + service("stranger", "8080", connect) + app("8080", "x", "127.0.0.1:9000"),
    );
    expect(Object.keys(await region.tally(stranger))).toEqual(["403"]);
    expect(await region.docker.containers("connect-proxy-stranger")).toHaveLength(1);
  });

  test.concurrent("a transparent proxy finds services by name, and callers cannot bypass it", async () => {
    await region.allow("shop", "api");
    const proxy = sidecar("transparent_proxy {}", block("config", 'envoy_prometheus_bind_addr = "0.0.0.0:9102"'));
    const shop = await run("shop", bridge() + service("shop", "8080", proxy) + httpd("8080", "open"));
    expect(await inside(shop, "api.virtual.consul")).toMatch(/^v\d$/);
    expect(await inside(shop, `10.1.0.1:${portOf(await region.healthy("api"), "svc_api_ck")}`)).toMatch(/^v\d$/);
    const address = shop.NetworkStatus?.Address;
    expect([await machine.get("127.0.0.1:8080", shop.ID), await machine.get(`${address}:8080`)]).toEqual([
      "open",
      undefined,
    ]);
    const metrics = (path: string) => machine.shell(`curl -s --noproxy '*' ${address}:9102${path} | head -c 100`);
    expect([await metrics("/metrics"), await metrics("/config_dump")]).toEqual([expect.stringContaining("envoy_"), ""]);
  });

  test.concurrent("an ingress gateway leads through a terminating gateway to a service outside the mesh", async () => {
    const { consul } = region;
    const listener = block(
      "listener",
      "port = 8080",
      'protocol = "http"',
      block("service", 'name = "legacy"', 'hosts = ["10.1.0.1"]'),
    );
    const edge = host + service("edge", "http", gateway("ingress", listener));
    await expect(region.register("edge", edge)).rejects.toThrow("cannot write the entry ingress-gateway/edge");
    const policies = await consul.call<{ ID: string; Name: string }[]>("/acl/policies");
    const path = `/acl/policy/${policies.find(({ Name }) => Name.startsWith("drover-agent"))?.ID}`;
    const policy = await consul.call<{ Name: string; Rules: string }>(path);
    await consul.call(path, { Name: policy.Name, Rules: `${policy.Rules} operator = "write"` });
    const rule = { AuthMethod: "nomad-workloads", BindType: "service", BindName: "legacy" };
    await consul.call("/acl/binding-rule", { ...rule, Selector: 'value.nomad_job_id == "exit"' });
    await region.allow("edge", "legacy");
    const plain = block("service", 'name = "legacy"', 'port = "http"');
    await Promise.all([
      run("legacy", host + plain + httpd("$NOMAD_PORT_http", "old")),
      run("exit", bridge() + service("exit", "", gateway("terminating", block("service", 'name = "legacy"')))),
      run("edge", edge),
    ]);
    expect(await machine.page("10.1.0.1:8080")).toBe("old");
  });

  test.concurrent("a native service gets only its own certificate, and calls another through a mesh gateway", async () => {
    await region.allow("native", "api");
    const port = portOf(
      await run("mesh-gateway", bridge('port "wan" {}') + service("mesh-gateway", "wan", gateway("mesh"))),
      "wan",
    );
    const { TrustDomain: domain } = await region.consul.call<{ TrustDomain: string }>("/connect/ca/roots");
    const script = `const { CONSUL_HTTP_ADDR: address, CONSUL_HTTP_TOKEN: token } = process.env;
      const get = (module, options) => new Promise((done) => require(module).get(options, async (answer) => done([answer.statusCode, (await answer.toArray()).join("")])));
      const leaf = (name) => get("http", { socketPath: address.slice(7), path: "/v1/agent/connect/ca/leaf/" + name, headers: { "x-consul-token": token } });
      Promise.all([leaf("native"), leaf("api")]).then(async ([[, own], [status]]) => {
        const { CertPEM: cert, PrivateKeyPEM: key } = JSON.parse(own);
        const [, body] = await get("https", { host: "10.1.0.1", port: ${port}, servername: "api.default.dc1.internal.${domain}", cert, key, rejectUnauthorized: false });
        require("http").createServer((_, answer) => answer.end(status + " " + body)).listen(8080);
      });`;
    writeFileSync(machine.path("native.cjs"), script);
    const native = await run(
      "native",
      bridge() + service("native", "8080", "native = true") + task(process.execPath, machine.path("native.cjs")),
    );
    expect(await machine.page("127.0.0.1:8080", native.ID)).toMatch(/^403 v\d$/);
  });

  test.concurrent("a proxy whose token may not have a certificate is neither healthy nor registered, and says why", async () => {
    const thief = host + service("thief", "http", gateway("terminating", block("service", 'name = "api"')));
    // Retry until the concurrent test of the ingress gateway has allowed the server to write gateway entries.
    await until(
      "the job is accepted",
      () =>
        region.register("thief", thief).then(
          () => true,
          () => false,
        ),
      60_000,
      500,
    );
    const alloc = await until("the refusal is reported", async () => {
      const [found] = await machine.agent.call<Alloc[]>("/v1/job/thief/allocations");
      return JSON.stringify(found?.TaskStates ?? {}).includes('service:write on \\"api\\"') && found;
    });
    expect(alloc.DeploymentStatus?.Healthy ?? null).toBeNull();
    expect(await region.consul.call("/catalog/service/thief")).toEqual([]);
  });

  test("only the jobs of the namespace that wrote the entry of a gateway can replace it", async () => {
    const { consul } = region;
    // The groups have no instances, because the entry is written when the job is registered.
    const exit = (name: string, served: string) =>
      `count = 0\n${bridge()}${service(name, "", gateway("terminating", block("service", `name = "${served}"`)))}`;
    const entry = (name: string) => consul.call(`/config/terminating-gateway/${name}`);
    await region.register("first", exit("theirs", "one"), "rival");
    await region.register("second", exit("theirs", "two"), "rival");
    await expect(region.register("first", exit("theirs", "three"))).rejects.toThrow(
      'terminating-gateway/theirs to Consul: it exists already, and does not belong to the namespace "default"',
    );
    expect(await entry("theirs")).toMatchObject({ Services: [{ Name: "two" }], Meta: { "drover-namespace": "rival" } });
    await consul.call("/config", { Kind: "terminating-gateway", Name: "by-hand", Meta: { note: "kept" } });
    await expect(region.register("third", exit("by-hand", "four"), "rival")).rejects.toThrow("does not belong");
    await region.register("third", exit("by-hand", "five"));
    expect(await entry("by-hand")).toMatchObject({ Services: [{ Name: "five" }], Meta: { note: "kept" } });
  });

  test("the native mesh has gateways, a transparent proxy and a sidecar from an image, and takes them over", async () => {
    const native = (name: string, port: string, connect: string, ...more: string[]) =>
      service(name, port, connect, 'provider = "nomad"', ...more);
    const allow = (Name: string, ...sources: string[]) =>
      region.writeNative({
        Kind: "service-intentions",
        Name,
        Sources: sources.map((each) => ({ Name: each, Action: "allow" })),
      });
    const door = (served: string) => {
      const routed = block("service", `name = "${served}"`, 'hosts = ["10.1.0.1"]');
      const listener = block("listener", "port = 8081", 'protocol = "http"', routed);
      return bridge('port "http" { static = 8081 }') + native("door", "http", gateway("ingress", listener));
    };
    const image = block("sidecar_task", block("config", `image = "${await region.envoyImage()}"`));
    const outside = block("service", 'name = "db"', 'port = "http"', 'provider = "nomad"');
    await region.writeNative({ Kind: "proxy-defaults", Name: "global", Config: { protocol: "http" } });
    await Promise.all([allow("stock", "door", "till"), allow("db", "till")]);
    const [till] = await Promise.all([
      run("till", bridge() + native("till", "8080", sidecar("transparent_proxy {}")) + httpd("8080", "till")),
      run("stock", bridge() + native("stock", "8080", sidecar() + image, check) + app("8080", "stock")),
      run("db", host + outside + httpd("$NOMAD_PORT_http", "db")),
      run("way-out", bridge() + native("way-out", "", gateway("terminating", block("service", 'name = "db"')))),
      run("door", door("stock")),
    ]);
    await region.writeNative({ Kind: "service-defaults", Name: "x", Protocol: "http" }, "rival");
    // A gateway with the same name in another namespace must leave the first one alone.
    await region.register("door", `count = 0\n${door("x")}`, "rival");
    const answers = () =>
      Promise.all([
        machine.get("10.1.0.1:8081"),
        inside(till, "stock.virtual.consul"),
        inside(till, "db.virtual.consul"),
      ]);
    await until("all calls work", async () => (await answers()).join() === "stock,stock,db");
    await machine.agent.kill();
    expect(await answers()).toEqual(["stock", "stock", "db"]);
    const containers = await region.docker.containers("connect-proxy-stock");
    await machine.startAgent();
    await allow("stock", "till");
    await until("the gateway is denied", async () => (await machine.get("10.1.0.1:8081")) === undefined);
    expect(await answers()).toEqual([undefined, "stock", "db"]);
    expect([containers.length, await region.docker.containers("connect-proxy-stock")]).toEqual([1, containers]);
  });

  test("the example runs", async () => {
    await region.allow("visitor", "greeter");
    await region.command("job", "run", "-detach", join(checkout, "examples/connect.drover.hcl"));
    await region.healthy("connect", 3);
    const logs = () => region.command("alloc", "logs", "-job", "-group", "visitor", "-task", "visitor", "connect");
    await until("the visitor is greeted", async () => (await logs()).includes("Hello from greeter"));
  });
});
