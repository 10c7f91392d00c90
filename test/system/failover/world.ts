import { once } from "node:events";
import { createServer, get, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { connect as connectTls } from "node:tls";
import { checkout, component, ConsulProcess, type FederatedRegion, Federation, until } from "#test/support";
import { type Alloc, block, portOf, task } from "../connect/region.ts";

const APP = join(checkout, "test/system/failover/app.cjs");
const REGIONS = ["eu", "us"] as const;

export type Provider = "nomad" | "consul";

/** Two federated regions of one agent each. With the provider `consul`, each has a Consul datacenter of its name. */
export class FailoverWorld {
  federation!: Federation;
  /** The result of the check of `api` in eu. The test answers that check, so that it is independent of the task. */
  isCheckPassing = true;
  readonly #provider: Provider;
  readonly #consuls = new Map<string, ConsulProcess>();
  readonly #checked: Server = createServer((_, answer) => answer.writeHead(this.isCheckPassing ? 200 : 500).end());

  constructor(provider: Provider) {
    this.#provider = provider;
  }

  get eu(): FederatedRegion {
    return this.federation.region("eu");
  }

  get us(): FederatedRegion {
    return this.federation.region("us");
  }

  /** The tasks in eu do not start while this file exists. */
  get blocker(): string {
    return join(this.eu.folder, "blocked");
  }

  /** The options with which a command finds the Consul of eu, if there is one. */
  get consulFlags(): string[] {
    const consul = this.#consuls.get("eu");
    return consul ? [`-consul-addr=${consul.address}`] : [];
  }

  async start(): Promise<void> {
    await once(this.#checked.listen(0, "127.0.0.1"), "listening");
    for (const datacenter of this.#provider === "consul" ? REGIONS : []) {
      const others = [...this.#consuls.values()].map(({ ports }) => `127.0.0.1:${ports.serfWan}`);
      const config = { primary_datacenter: "eu", retry_join_wan: others };
      this.#consuls.set(datacenter, await ConsulProcess.start({ datacenter, config }));
    }
    this.federation = await Federation.start({ regions: REGIONS, config: (region) => this.#configOf(region) });
  }

  async stop(): Promise<void> {
    this.#checked.close();
    await this.federation?.stop();
    await Promise.all([...this.#consuls.values()].map((consul) => consul.stop()));
  }

  /** Writes a configuration entry in both regions. Consul copies it by itself. */
  async write(entry: object): Promise<void> {
    const primary = this.#consuls.get("eu");
    if (primary) await primary.call("/config", entry);
    else for (const region of this.federation.regions) await region.call("/v1/mesh/config", entry);
  }

  /** Lets only `web` call `api`. */
  async allowWeb(): Promise<void> {
    const primary = this.#consuls.get("eu");
    if (!primary)
      return this.write({ Kind: "service-intentions", Name: "api", Sources: [{ Name: "web", Action: "allow" }] });
    for (const [SourceName, Action] of Object.entries({ "*": "deny", web: "allow" }))
      await primary.call("/connect/intentions", { SourceName, DestinationName: "api", Action }, "POST");
  }

  runGateway(region: FederatedRegion): Promise<Alloc> {
    const service = this.#service("mesh-gateway", block("gateway", "mesh {}"));
    return this.#run(region, "gateway", block("network"), service);
  }

  /** Runs an instance of `api`, which answers with the name of its region. A sick one never passes its check. */
  runApi(region: FederatedRegion, job: "api" | "sick" = "api"): Promise<Alloc> {
    const isOutside = region === this.eu && job === "api";
    const outside = block('port "checked"', `static = ${(this.#checked.address() as AddressInfo).port}`);
    const place = [`port = "${isOutside ? "checked" : "http"}"`, `path = "/${job === "sick" ? "missing" : ""}"`];
    const check = block("check", 'type = "http"', ...place, 'interval = "1s"', 'timeout = "10s"');
    return this.#run(
      region,
      job,
      block("network", 'port "http" {}', isOutside ? outside : ""),
      this.#service("api", "sidecar_service {}", 'port = "http"', check),
      task(process.execPath, APP, "${NOMAD_PORT_http}", region.name, join(region.folder, "blocked")),
    );
  }

  /** Runs a caller in eu. Its first upstream is `api`, and its second is `api` in us with this gateway mode. */
  runCaller(name: string, mode: string): Promise<Alloc> {
    const api = 'destination_name = "api"';
    const there = block("upstreams", api, 'datacenter = "us"', block("mesh_gateway", `mode = "${mode}"`));
    const sidecar = block("sidecar_service", block("proxy", block("upstreams", api), there));
    const service = this.#service(name, sidecar, 'port = "http"');
    return this.#run(this.eu, name, block("network", 'port "http" {}'), service, task("/bin/sleep", "3600"));
  }

  #service(name: string, connect: string, ...more: string[]): string {
    return block("service", `name = "${name}"`, `provider = "${this.#provider}"`, block("connect", connect), ...more);
  }

  async #run(region: FederatedRegion, name: string, ...parts: string[]): Promise<Alloc> {
    const restart = block("restart", "attempts = 100", 'delay = "1s"', 'interval = "1h"');
    const JobHCL = block(`job "${name}"`, block('group "main"', "ephemeral_disk { size = 200 }", restart, ...parts));
    await region.call("/v1/jobs", { Job: await region.call("/v1/jobs/parse", { JobHCL }) });
    let all: Alloc[] = [];
    const { ID } = await until(`${name} runs in ${region.name}`, async () => {
      all = await region.call<Alloc[]>(`/v1/job/${name}/allocations`);
      return all.find((each) => each.DesiredStatus === "run" && each.ClientStatus === "running");
    }).catch(async (error: Error) => {
      throw new Error(`${error.message}\n${JSON.stringify(all)}\n${(await region.run("job why", name)).out}`);
    });
    return region.call(`/v1/allocation/${ID}`);
  }

  /** The two nodes share an address, so each gets its own range of ports. */
  #configOf(region: string): string {
    const firstPort = region === "eu" ? 20_000 : 26_000;
    const ports = [`min_dynamic_port = ${firstPort}`, `max_dynamic_port = ${firstPort + 5999}`];
    return [
      block("client", 'network_interface = "lo"', "cpu_total_compute = 20000", ...ports),
      block('plugin "envoy"', `config { binary = "${component("envoy")}" }`),
      this.#consuls.get(region)?.agentBlock() ?? "",
    ].join("");
  }
}

/** Calls an upstream of an allocation. Returns the body if the status is 200, and otherwise the status or the error. */
export function call(caller: Alloc, upstream = 0): Promise<string> {
  const port = caller.AllocatedResources.Shared.Ports.find(({ Label }) => Label.endsWith(`-${upstream}`))?.Value;
  return new Promise((resolve) => {
    const sent = get({ host: "127.0.0.1", port, agent: false }, (answer) => {
      if (answer.statusCode !== 200) resolve(String(answer.resume().statusCode));
      else answer.once("data", (body: Buffer) => resolve(body.toString()));
    });
    sent.on("error", (error) => resolve(error.message));
  });
}

/** Whether the sidecar of an allocation presents a certificate from the active root of its region. */
export async function hasNewestRoot(region: FederatedRegion, alloc: Alloc): Promise<boolean> {
  const { Roots: roots } = await region.call<{ Roots: [{ ID: string }] }>("/v1/mesh/ca/roots");
  const place = { host: "127.0.0.1", port: portOf(alloc, "connect-proxy") };
  const socket = connectTls({ ...place, rejectUnauthorized: false, minVersion: "TLSv1.3" }).on(
    "error",
    () => undefined,
  );
  await once(socket, "secureConnect");
  const issuer = socket.getPeerX509Certificate()?.issuer ?? "";
  socket.destroy();
  return issuer.includes(roots[0].ID);
}
