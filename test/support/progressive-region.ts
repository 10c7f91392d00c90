import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { type AgentPorts, AgentProcess, freePorts, until } from "./agent-process.ts";
import { checkout } from "./checkout.ts";
import { component } from "./components.ts";
import { ConsulProcess } from "./consul-process.ts";
import { type CommandResult, drover } from "./drover.ts";
import { killStrays } from "./stray.ts";

const SERVICE = join(checkout, "test/support/progressive-service.cjs");
const WAIT_MS = 180_000;

export type MeshProvider = "consul" | "nomad";
type Role = "server" | "client";

interface Version {
  readonly text: string;
  readonly flaw?: "errors" | "slow" | "crash";
  readonly count?: number;
  /** The time that an answer takes. The flaw `slow` doubles it. */
  readonly latencyMs?: number;
  /** The content of the `progressive` block. */
  readonly settings?: string;
}

interface Deployment {
  readonly ID: string;
  readonly Status: string;
  readonly StatusDescription: string;
  readonly JobVersion: number;
  readonly TaskGroups: { main: { Progressive?: { Phase: string; CanaryPercent: number; Message: string } } };
}

interface Allocation {
  readonly ID: string;
  readonly JobVersion: number;
  readonly DesiredStatus: string;
  readonly AllocatedResources: { Shared: { Ports: { Label: string; Value: number }[] } };
}

interface HookEvent {
  readonly Time: string;
  readonly Event: string;
  readonly Service: string;
  readonly Percent: number;
  readonly Text: string;
}

/** A server, a client and a Consul, for progressive deployments in either mesh. It also receives their webhooks. */
export class ProgressiveRegion {
  readonly events: HookEvent[] = [];
  /** The `Authorization` headers of the requests of checks and webhooks. */
  readonly credentials = new Set<string | undefined>();
  consul!: ConsulProcess;
  readonly #folder: string;
  readonly #agents = new Map<Role, AgentProcess>();
  readonly #ports = new Map<Role, AgentPorts>();
  readonly #receiver = createServer((request, answer) => {
    this.credentials.add(request.headers.authorization);
    void request.toArray().then(
      (chunks: Buffer[]) => {
        if (request.method === "POST") this.events.push(JSON.parse(Buffer.concat(chunks).toString()) as HookEvent);
        answer.end();
      },
      () => undefined,
    );
  });

  constructor(folder: string) {
    this.#folder = folder;
  }

  get server(): AgentProcess {
    return this.#agents.get("server") as AgentProcess;
  }

  get receiverUrl(): string {
    return `http://127.0.0.1:${(this.#receiver.address() as AddressInfo).port}`;
  }

  async start(): Promise<void> {
    await once(this.#receiver.listen(0, "127.0.0.1"), "listening");
    for (const role of ["server", "client"] as const) this.#ports.set(role, await freePorts());
    const secret = join(this.#folder, "secret");
    writeFileSync(secret, "Bearer of the operator");
    const endpoint = `url = "${this.receiverUrl}"\nuses = ["web", "webhook"]\nsecret_headers = { Authorization = "file:${secret}" }`;
    writeFileSync(
      join(this.#folder, "server.hcl"),
      `server { enabled = true }\nmesh {\nendpoint "test" {\n${endpoint}\n}\n}`,
    );
    [this.consul] = await Promise.all([ConsulProcess.start(), this.#run("server")]);
    const servers = `servers = ["127.0.0.1:${this.#ports.get("server")?.rpc}"]`;
    const client = `client { enabled = true, network_interface = "lo", cpu_total_compute = 40000, memory_total_mb = 40000, ${servers} }`;
    const plugins = `plugin "raw_exec" { config { enabled = true } }\nplugin "envoy" { config { binary = "${component("envoy")}" } }`;
    writeFileSync(join(this.#folder, "client.hcl"), `${client}\n${plugins}\n${this.consul.agentBlock()}`);
    await this.#run("client");
    const defaults = { Kind: "proxy-defaults", Name: "global", Config: { protocol: "http" } };
    await this.consul.call("/config", defaults);
    await this.#put("/v1/mesh/config", defaults);
    await this.#put("/v1/mesh/intention?source=*&destination=*", { Action: "allow" });
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#agents.values()].map((agent) => agent.kill()));
    const { reapLeftovers } = await import("#client/node");
    const { createLogger, systemTimers } = await import("#cli/platform");
    const logger = createLogger({ level: "error", json: false, descriptor: 2, nowMs: Date.now });
    const [stateDirectory, allocDirectory] = [join(this.#folder, "client/client"), join(this.#folder, "client/alloc")];
    await reapLeftovers({ stateDirectory, allocDirectory, timers: systemTimers, logger });
    killStrays(this.#folder);
    this.#receiver.close().closeAllConnections();
    await this.consul.stop();
  }

  /** Kills an agent and starts it again. */
  async restart(role: Role): Promise<void> {
    await this.#agents.get(role)?.kill();
    await this.#run(role);
  }

  /** Kills the Envoy of the job that calls the services. Its task restarts. */
  async killCallerEnvoy(provider: MeshProvider): Promise<void> {
    const [front] = await this.running(`front-${provider}`);
    const signal = { Signal: "SIGKILL", Task: `connect-proxy-front-${provider}` };
    const kill = () => this.#put(`/v1/client/allocation/${front?.ID}/signal`, signal);
    await until("Envoy is killed", () =>
      kill().then(
        () => true,
        () => false,
      ),
    );
  }

  command(...words: string[]): Promise<CommandResult> {
    return drover(words, this.#folder, this.server.address);
  }

  /** Starts a job that calls the services, and returns the local port of each of them. */
  async startCaller(provider: MeshProvider, services: readonly string[]): Promise<number[]> {
    const upstreams = services.map((name) => `upstreams {\ndestination_name = "${name}"\n}`).join("\n");
    await this.#register(`front-${provider}`, provider, { text: "v0" }, `proxy {\n${upstreams}\n}`);
    await this.ended(`front-${provider}`, 0);
    const [front] = await this.running(`front-${provider}`);
    return services.map((_, at) => portOf(front, `connect-upstream-front-${provider}-${at}`));
  }

  /** Submits a version of a job that offers the service of the same name. */
  submit(name: string, provider: MeshProvider, version: Version): Promise<void> {
    return this.#register(name, provider, version, "");
  }

  async deployment(job: string, version: number): Promise<Deployment | undefined> {
    const all = await this.server.call<Deployment[]>(`/v1/job/${job}/deployments`).catch(() => []);
    return all.find(({ JobVersion }) => JobVersion === version);
  }

  /** Waits until a deployment has ended or is in a phase, and returns it. */
  async reached(job: string, version: number, phase: string | undefined): Promise<Deployment> {
    let last: Deployment | undefined;
    const look = async () => {
      last = await this.deployment(job, version);
      const isOver = ["successful", "failed", "cancelled"].includes(last?.Status ?? "");
      return (isOver || (phase !== undefined && last?.TaskGroups.main.Progressive?.Phase === phase)) && last;
    };
    return until(`version ${version} of ${job}`, look, WAIT_MS, 250).catch(async (error: Error) => {
      throw new Error(`${error.message}\n${JSON.stringify(last)}\n${(await this.command("job", "why", job)).out}`);
    });
  }

  ended(job: string, version: number): Promise<Deployment> {
    return this.reached(job, version, undefined);
  }

  async running(job: string): Promise<Allocation[]> {
    const all = await this.server.call<Allocation[]>(`/v1/job/${job}/allocations`);
    const read = async ({ ID, JobVersion }: Allocation) => ({
      ...(await this.server.call<Allocation>(`/v1/allocation/${ID}`)),
      JobVersion,
    });
    return Promise.all(all.filter(({ DesiredStatus }) => DesiredStatus === "run").map(read));
  }

  /** Returns the number of mirrored requests that the instances of a version have received. */
  async copies(job: string, version: number): Promise<number> {
    const instances = (await this.running(job)).filter(({ JobVersion }) => JobVersion === version);
    const counts = instances.map(async (each) =>
      (await fetch(`http://127.0.0.1:${portOf(each, "http")}/copies`)).text(),
    );
    return (await Promise.all(counts)).reduce((sum, count) => sum + Number(count), 0);
  }

  /** Sends a request whose answer has no body. */
  async #put(path: string, body: object): Promise<void> {
    const answer = await fetch(this.server.address + path, { method: "PUT", body: JSON.stringify(body) });
    if (!answer.ok) throw new Error(`${path}: ${await answer.text()}`);
  }

  async #run(role: Role): Promise<void> {
    const args = ["-config", `${role}.hcl`, "-data-dir", join(this.#folder, role)];
    const readiness = role === "server" ? "health" : "node";
    this.#agents.set(role, await AgentProcess.start(args, this.#folder, this.#ports.get(role), readiness));
  }

  async #register(name: string, provider: MeshProvider, version: Version, sidecar: string): Promise<void> {
    const { text, flaw = "", count = 1, latencyMs = 100, settings } = version;
    const progressive = `progressive {\n${settings}\nwebhook "${this.receiverUrl}/events" {}\n}`;
    const JobHCL = `job "${name}" {
      group "main" {
        count = ${count}
        update {
          min_healthy_time = "1s"
          ${settings === undefined ? "" : progressive}
        }
        restart {
          delay    = "1s"
          attempts = 100
        }
        ephemeral_disk { size = 200 }
        network {
          port "http" {}
        }
        service {
          name     = "${name}"
          provider = "${provider}"
          port     = "http"
          check {
            type     = "http"
            path     = "/copies"
            interval = "1s"
            timeout  = "10s"
          }
          connect {
            sidecar_service {\n${sidecar}\n}
          }
        }
        task "app" {
          driver = "raw_exec"
          restart { attempts = 0 }
          config {
            command = "${process.execPath}"
            args    = ["${SERVICE}", "${text}", "${flaw}", "${latencyMs}"]
          }
        }
      }
    }`;
    await this.server.call("/v1/jobs", { Job: await this.server.call("/v1/jobs/parse", { JobHCL }) });
  }
}

function portOf(allocation: Allocation | undefined, label: string): number {
  return allocation?.AllocatedResources.Shared.Ports.find(({ Label }) => Label === label)?.Value ?? 0;
}
