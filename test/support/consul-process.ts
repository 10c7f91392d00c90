import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { component } from "./components.ts";
import { until } from "./agent-process.ts";
import { freeTcpPorts } from "./free-ports.ts";

export interface ConsulOptions {
  readonly datacenter?: string;
  /** Further configuration, as in Consul's configuration files. */
  readonly config?: Readonly<Record<string, unknown>>;
  /** Enables ACLs that deny everything by default. `call` and `env` then use the management token `CONSUL_TOKEN`. */
  readonly acl?: boolean;
  /** Adds an HTTPS port that demands a client certificate. `agentBlock` and `env` then use it. */
  readonly tls?: boolean;
  /** Starts a Consul client that joins this server. */
  readonly clientOf?: ConsulProcess;
  /** Runs Consul in the network of a simulated machine, which relays its HTTP port. */
  readonly machine?: { readonly wrapper: readonly string[]; relay(port: number): void };
}

interface Ports {
  readonly http: number;
  readonly https: number;
  readonly grpc: number;
  readonly dns: number;
  readonly serfLan: number;
  readonly serfWan: number;
  readonly server: number;
}

export const CONSUL_TOKEN = "11111111-2222-4333-8444-555555555555";
/** The token of Drover's agents, with the rules that docs/consul.md recommends. */
const AGENT_TOKEN = {
  AccessorID: "aaaaaaaa-2222-4333-8444-555555555555",
  SecretID: "bbbbbbbb-2222-4333-8444-555555555555",
};
const AGENT_RULES =
  'agent_prefix "" { policy = "read" } node_prefix "" { policy = "read" } service_prefix "" { policy = "write" }';
const CERTIFICATE =
  "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=consul " +
  "-addext subjectAltName=IP:127.0.0.1 -keyout key.pem -out cert.pem";
const OUTPUT_MAX = 20_000;

/**
 * A real Consul agent, which is a server unless `clientOf` is set. Its state is in a folder, so it survives a restart.
 */
export class ConsulProcess {
  readonly datacenter: string;
  readonly ports: Ports;
  readonly folder = mkdtempSync(join(tmpdir(), "drover-consul-"));
  readonly #options: ConsulOptions;
  #child: ChildProcess | undefined;
  #output = "";

  private constructor(options: ConsulOptions, ports: Ports) {
    this.#options = options;
    this.ports = ports;
    this.datacenter = options.datacenter ?? "dc1";
  }

  static async start(options: ConsulOptions = {}): Promise<ConsulProcess> {
    const [http, https, grpc, dns, serfLan, serfWan, server] = await freeTcpPorts(7);
    const ports = { http, https, grpc, dns, serfLan, serfWan, server } as Ports;
    const consul = new ConsulProcess(options, ports);
    if (options.tls) execFileSync("openssl", CERTIFICATE.split(" "), { cwd: consul.folder, stdio: "pipe" });
    options.machine?.relay(ports.http);
    await consul.run();
    if (!options.clientOf) await consul.createAgentToken();
    return consul;
  }

  get address(): string {
    return `http://127.0.0.1:${this.ports.http}`;
  }

  get nodeName(): string {
    return `node-${this.#options.clientOf ? this.ports.http : this.datacenter}`;
  }

  get output(): string {
    return this.#output;
  }

  /** The environment variables that give commands full access to this Consul. */
  get env(): Record<string, string> {
    const { cert_file: cert, key_file: key } = this.#tlsFiles;
    return {
      CONSUL_HTTP_ADDR: this.#options.tls ? `https://127.0.0.1:${this.ports.https}` : this.address,
      ...(this.#options.acl && { CONSUL_HTTP_TOKEN: CONSUL_TOKEN }),
      ...(this.#options.tls && { CONSUL_CACERT: cert, CONSUL_CLIENT_CERT: cert, CONSUL_CLIENT_KEY: key }),
    };
  }

  /** Returns the `consul` block for the configuration of an agent. With ACLs, workloads can log in after `trust`. */
  agentBlock(more = ""): string {
    const { acl, tls } = this.#options;
    const address = this.env["CONSUL_HTTP_ADDR"];
    const values = { address, ...(tls && this.#tlsFiles), ...(acl && { token: AGENT_TOKEN.SecretID }) };
    const lines = Object.entries(values).map(([name, value]) => `${name} = "${value}"`);
    if (acl) lines.push(...["service", "task"].map((kind) => `${kind}_identity {\naud = ["consul.io"]\nttl = "1h"\n}`));
    return `consul {\n${lines.join("\n")}\n${more}\n}\n`;
  }

  /** Creates the same objects as `drover setup consul`, for the region of this agent. */
  async trust(agentAddress: string): Promise<void> {
    // Fetch the keys first. A new region may still be generating its signing key, and the request that makes Consul
    // fetch it could time out.
    await (await fetch(`${agentAddress}/.well-known/jwks.json`)).text();
    const { consulSetup } = await import("#cli/setup");
    const setup = consulSetup(this.env, { url: `${agentAddress}/.well-known/jwks.json`, caPem: "" });
    if (!setup.ok) throw new Error(setup.failure.message);
    for (const resource of setup.value.resources) {
      const created = await resource.create();
      if (!created.ok) throw new Error(created.failure.message);
    }
    setup.value.close();
  }

  async createAgentToken(): Promise<void> {
    if (!this.#options.acl) return;
    const policy = { Name: `drover-agent-${Date.now()}`, Rules: AGENT_RULES };
    // A new Consul refuses policies for a moment, until it has left its legacy ACL mode.
    await until("Consul accepts a policy", () => this.call("/acl/policy", policy).catch(() => false));
    await this.call("/acl/token", { ...AGENT_TOKEN, Policies: [{ Name: policy.Name }] });
  }

  async revokeAgentToken(): Promise<void> {
    await this.call(`/acl/token/${AGENT_TOKEN.AccessorID}`, undefined, "DELETE");
  }

  /** Restarts Consul without its state. Only the token of the agents is created again. */
  async wipe(): Promise<void> {
    await this.kill();
    rmSync(join(this.folder, "data"), { recursive: true });
    await this.run();
    await this.createAgentToken();
  }

  /** Starts Consul on its folder and ports. Resolves when it is the leader and has its certificate authority. */
  async run(): Promise<void> {
    const binary = component("consul");
    if (binary === undefined) throw new Error("no consul on this machine");
    writeFileSync(join(this.folder, "config.json"), JSON.stringify(this.#config()));
    const { clientOf } = this.#options;
    const role = clientOf ? [`-join=127.0.0.1:${clientOf.ports.serfLan}`] : ["-server", "-bootstrap-expect=1"];
    const args = ["agent", ...role, `-data-dir=${join(this.folder, "data")}`];
    const [program, ...words] = [...(this.#options.machine?.wrapper ?? []), binary];
    const child = spawn(program, [...words, ...args, `-config-file=${join(this.folder, "config.json")}`], {
      stdio: ["ignore", "pipe", "pipe"],
    });
    this.#child = child;
    for (const stream of [child.stdout, child.stderr])
      stream.on("data", (chunk: Buffer) => (this.#output = (this.#output + chunk.toString()).slice(-OUTPUT_MAX)));
    await until("consul leads", () => this.#isReady(), 30_000).catch((error: Error) => {
      throw new Error(`${error.message}\n${this.#output}`);
    });
  }

  /** Calls Consul's API and returns the parsed answer. */
  async call<T>(path: string, body?: unknown, method = body === undefined ? "GET" : "PUT"): Promise<T> {
    const headers: Record<string, string> = this.#options.acl ? { "x-consul-token": CONSUL_TOKEN } : {};
    const init = { method, headers, ...(body !== undefined && { body: JSON.stringify(body) }) };
    const answer = await fetch(`${this.address}/v1${path}`, init);
    const text = await answer.text();
    if (!answer.ok) throw new Error(`${method} ${path}: ${answer.status} ${text}`);
    return (text === "" ? undefined : JSON.parse(text)) as T;
  }

  async kill(signal: NodeJS.Signals = "SIGKILL"): Promise<void> {
    const child = this.#child;
    if (!child || child.exitCode !== null || child.signalCode !== null) return;
    const exited = new Promise((resolve) => child.once("exit", resolve));
    child.kill(signal);
    await exited;
  }

  async stop(): Promise<void> {
    await this.kill();
    rmSync(this.folder, { recursive: true, force: true });
  }

  get #tlsFiles(): Record<"ca_file" | "cert_file" | "key_file", string> {
    const certificate = join(this.folder, "cert.pem");
    return { ca_file: certificate, cert_file: certificate, key_file: join(this.folder, "key.pem") };
  }

  #config(): object {
    const { http, https, grpc, dns, serfLan, serfWan, server } = this.ports;
    const acl = { enabled: true, default_policy: "deny", tokens: { master: CONSUL_TOKEN, agent: CONSUL_TOKEN } };
    return {
      datacenter: this.datacenter,
      node_name: this.nodeName,
      bind_addr: "127.0.0.1",
      client_addr: "127.0.0.1",
      ports: { http, grpc, dns, serf_lan: serfLan, serf_wan: serfWan, server, ...(this.#options.tls && { https }) },
      ...(this.#options.tls && { ...this.#tlsFiles, verify_incoming_https: true }),
      connect: { enabled: true },
      log_level: "warn",
      disable_update_check: true,
      performance: { raft_multiplier: 1 },
      ...(this.#options.acl && { acl }),
      ...this.#options.config,
    };
  }

  async #isReady(): Promise<boolean> {
    if (this.#child?.exitCode !== null) throw new Error("consul ended");
    const roots = await this.call<{ Roots: unknown[] }>("/connect/ca/roots").catch(() => undefined);
    if (!roots?.Roots?.length) return false;
    const nodes = await this.call<unknown[]>("/catalog/nodes").catch(() => []);
    return nodes.length > 0;
  }
}
