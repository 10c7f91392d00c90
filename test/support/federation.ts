import { randomBytes, randomUUID } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type AgentPorts, AgentProcess, cuttableAgent, freePorts, until } from "./agent-process.ts";
import { type CommandResult, drover } from "./drover.ts";

export interface FederationOptions {
  /** The names of the regions. The first one is authoritative, and the others join it. */
  readonly regions: readonly string[];
  readonly hasAccessControl?: boolean;
  /** Whether each agent also runs a client with `raw_exec`. The default is true. */
  readonly hasClients?: boolean;
  /** Returns further configuration for the agent of a region. */
  readonly config?: (region: string) => string;
}

/** A region that consists of one real agent. Its requests and commands carry the management token, if there is one. */
export class FederatedRegion {
  readonly name: string;
  readonly folder: string;
  readonly ports: AgentPorts;
  readonly #token: string;
  #agent: AgentProcess | undefined;

  constructor(name: string, folder: string, ports: AgentPorts, token: string) {
    this.name = name;
    this.folder = folder;
    this.ports = ports;
    this.#token = token;
  }

  get agent(): AgentProcess {
    if (!this.#agent) throw new Error(`the agent of ${this.name} has not started`);
    return this.#agent;
  }

  /** Starts the agent. After `agent.kill()`, use `Federation.restart` instead, which also reapplies network cuts. */
  async start(): Promise<void> {
    const args = ["-config", "agent.hcl", "-config", "more.hcl"];
    this.#agent = await AgentProcess.start(args, this.folder, this.ports, "started", [], cuttableAgent);
  }

  /** Sends a GET request, or a PUT request if there is a body. */
  send(
    path: string,
    body?: unknown,
    { method = body === undefined ? "GET" : "PUT", token = this.#token } = {},
  ): Promise<Response> {
    const headers = { "X-Nomad-Token": token };
    return fetch(this.agent.address + path, {
      method,
      headers,
      ...(body !== undefined && { body: JSON.stringify(body) }),
    });
  }

  /** Like `send`, but returns the parsed answer, and throws if the request fails. */
  async call<T>(...request: Parameters<FederatedRegion["send"]>): Promise<T> {
    const answer = await this.send(...request);
    const text = await answer.text();
    if (!answer.ok) throw new Error(`${request[0]} in ${this.name}: ${answer.status} ${text}`);
    return JSON.parse(text || "null") as T;
  }

  /** Runs a command of two words, such as `job run`, in the region's folder. */
  run(command: string, ...args: readonly string[]): Promise<CommandResult> {
    const token = this.#token === "" ? [] : ["-token", this.#token];
    return drover([...command.split(" "), ...token, ...args], this.folder, this.agent.address);
  }

  /** Kills the agent, and then its tasks, which would otherwise outlive it. */
  async stop(): Promise<void> {
    if (!this.#agent) return;
    await this.#agent.kill();
    const { reapLeftovers } = await import("#client/node");
    const { createLogger, systemTimers } = await import("#cli/platform");
    const logger = createLogger({ level: "error", json: false, descriptor: 2, nowMs: Date.now });
    const [stateDirectory, allocDirectory] = [join(this.folder, "data/client"), join(this.folder, "data/alloc")];
    await reapLeftovers({ stateDirectory, allocDirectory, timers: systemTimers, logger });
  }
}

/** Several regions that know each other. Each is one process with a server and a client. */
export class Federation {
  /** The secret of a management token that works in all regions. It is empty without access control. */
  readonly token: string;
  readonly gossipKey = randomBytes(32).toString("base64");
  readonly regions: FederatedRegion[] = [];
  readonly #options: FederationOptions;
  readonly #folder = mkdtempSync(join(tmpdir(), "drover-federation-"));
  readonly #cut = new Set<string>();

  private constructor(options: FederationOptions) {
    this.#options = options;
    this.token = options.hasAccessControl ? randomUUID() : "";
  }

  /** Resolves when every region has a leader and a ready node, and knows all the others. */
  static async start(options: FederationOptions): Promise<Federation> {
    const federation = new Federation(options);
    try {
      for (const name of options.regions) await federation.#add(name);
      const started = await Promise.allSettled(federation.regions.map((region) => region.start()));
      for (const each of started) if (each.status === "rejected") throw each.reason;
      for (const region of federation.regions) await federation.#awaitReady(region);
      return federation;
    } catch (error) {
      await federation.stop();
      throw error;
    }
  }

  region(name: string): FederatedRegion {
    const found = this.regions.find((region) => region.name === name);
    if (!found) throw new Error(`the federation has no region ${name}`);
    return found;
  }

  /** Blocks all traffic between a region and the others. Its HTTP API stays reachable. */
  cut(name: string): Promise<void> {
    this.#cut.add(name);
    return this.#applyCuts();
  }

  heal(name: string): Promise<void> {
    this.#cut.delete(name);
    return this.#applyCuts();
  }

  /** Kills the agent of a region and starts it again. Its data and its tasks stay. */
  async restart(name: string): Promise<void> {
    await this.region(name).agent.kill();
    await this.region(name).start();
    await this.#applyCuts();
  }

  async stop(): Promise<void> {
    await Promise.all(this.regions.map((region) => region.stop()));
    rmSync(this.#folder, { recursive: true, force: true });
  }

  async #add(name: string): Promise<void> {
    const region = new FederatedRegion(name, join(this.#folder, name), await freePorts(), this.token);
    mkdirSync(region.folder);
    writeFileSync(join(region.folder, "agent.hcl"), this.#configOf(region));
    writeFileSync(join(region.folder, "more.hcl"), this.#options.config?.(name) ?? "");
    this.regions.push(region);
  }

  #configOf({ name, folder }: FederatedRegion): string {
    const { regions, hasAccessControl = false, hasClients = true } = this.#options;
    const [first] = this.regions;
    return `name = "agent"
region = "${name}"
data_dir = "${join(folder, "data")}"
acl { enabled = ${hasAccessControl} }
server {
  enabled = true
  bootstrap_expect = 1
  encrypt = "${this.gossipKey}"
  authoritative_region = "${regions[0]}"
  ${first ? `retry_join = ["127.0.0.1:${first.ports.serf}"]` : ""}
}
client { enabled = ${hasClients} }
plugin "raw_exec" {
  config { enabled = true }
}
`;
  }

  async #awaitReady(region: FederatedRegion): Promise<void> {
    const { regions, hasAccessControl, hasClients = true } = this.#options;
    const list = <T>(path: string): Promise<T[]> => region.call<T[]>(path).catch(() => []);
    await until(`${region.name} knows all regions`, async () => (await list("/v1/regions")).length === regions.length);
    await until(`${region.name} answers`, async () => {
      if ((await region.send("/v1/jobs")).ok) return true;
      if (hasAccessControl) await region.send("/v1/acl/bootstrap", { BootstrapSecret: this.token }, { token: "" });
      return false;
    });
    const isReady = async (): Promise<boolean> => (await list<{ Status: string }>("/v1/nodes"))[0]?.Status === "ready";
    if (hasClients) await until(`the node of ${region.name} is ready`, isReady);
  }

  async #applyCuts(): Promise<void> {
    const block = (own: FederatedRegion): Promise<void> => {
      const hidden = this.regions.filter(
        (other) => other !== own && [own, other].some(({ name }) => this.#cut.has(name)),
      );
      return own.agent.block(hidden.flatMap(({ ports }) => [ports.rpc, ports.serf]));
    };
    await Promise.all(this.regions.map(block));
  }
}
