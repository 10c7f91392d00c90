import { randomBytes, randomUUID } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { privatePath, writeCertificates } from "#cli/cluster";
import { AgentProcess, hostOf, until } from "./agent-process.ts";
import { type Link, Network } from "./network.ts";
import { type AgentPlace, ServerRegion } from "./server-region.ts";

const SERVERS = 3;

interface Layout {
  /** The first region is the authority for the shared rules. */
  readonly names: readonly string[];
  /** The number of clients in each region. */
  readonly clients: number;
}

/** A region of three servers and some clients, each in its own network namespace. */
export class DistantRegion extends ServerRegion {
  readonly name: string;
  readonly clientPlaces: AgentPlace[] = [];
  readonly clients: AgentProcess[] = [];

  constructor(name: string, folder: string) {
    super(join(folder, name));
    this.name = name;
    mkdirSync(this.folder);
  }

  get hosts(): string[] {
    return [...this.servers.map(({ host }) => host), ...this.clientPlaces.map(({ ports }) => hostOf(ports))];
  }
}

/**
 * A federation whose regions are far apart. It has access control, a gossip key, and TLS between all agents. Requests
 * from this process reach every agent without delay, and without TLS.
 */
export class DistantRegions {
  static readonly ROUND_TRIP_MS = 80;
  /** The programs that `start` needs, in addition to root. */
  static readonly PROGRAMS = ["/usr/sbin/nft", "/usr/sbin/ip", "/usr/bin/wirefilter", "/usr/bin/vde_plug"];

  /** The secret of a global management token. */
  readonly token = randomUUID();
  readonly network = new Network();
  readonly regions: readonly DistantRegion[];
  readonly authority: DistantRegion;
  readonly #gossipKey = randomBytes(32).toString("base64");
  readonly #folder: string;
  readonly #clients: number;

  constructor(folder: string, { names, clients }: Layout) {
    this.regions = names.map((name) => new DistantRegion(name, folder));
    this.authority = this.regions[0] as DistantRegion;
    this.#folder = folder;
    this.#clients = clients;
    mkdirSync(privatePath(folder));
    writeCertificates(folder, names);
  }

  /** Resolves when the token works in all regions, and all nodes are ready. Call `close` even if this fails. */
  async start(): Promise<void> {
    await this.#connect();
    // Start the authority first. The other regions join it, and would wait a long time to retry a failed join.
    await this.#startAgents(this.authority);
    await Promise.all(this.regions.slice(1).map((region) => this.#startAgents(region)));
    const bootstrap = { method: "PUT", body: JSON.stringify({ BootstrapSecret: this.token }) };
    await until("the first token is created", async () => {
      const answer = await fetch(`${(await this.authority.leader()).address}/v1/acl/bootstrap`, bootstrap);
      return answer.ok || (await answer.text()).includes("already done");
    });
    for (const region of this.regions) await until(`${region.name} is ready`, () => this.#isReady(region));
  }

  /** Returns both directions of all links between this region and the others. */
  linksOf(region: DistantRegion): Link[] {
    return this.#linksFrom(region).flatMap(({ from, to }) => [
      { from, to },
      { from: to, to: from },
    ]);
  }

  async close(): Promise<void> {
    const agents = this.regions.flatMap(({ servers, clients }) => [...servers, ...clients]);
    await Promise.all(agents.map((agent) => agent.kill()));
    this.network.close();
  }

  #linksFrom(region: DistantRegion): Link[] {
    const others = this.regions.flatMap((other) => (other === region ? [] : other.hosts));
    return region.hosts.flatMap((from) => others.map((to) => ({ from, to })));
  }

  async #connect(): Promise<void> {
    const { network, regions } = this;
    await network.open();
    for (const region of regions) {
      while (region.servers.length < SERVERS) await region.add(await this.#addPlace());
      while (region.clientPlaces.length < this.#clients) region.clientPlaces.push(await this.#addPlace());
    }
    const links = regions.flatMap((region) => this.#linksFrom(region));
    await network.delay(links, DistantRegions.ROUND_TRIP_MS / 2);
  }

  /**
   * Adds a network namespace for an agent, which is started with `setsid`. Linux may divide CPU time evenly among
   * sessions. If the agents shared one, they would together get only as much as one compiler in another terminal.
   */
  async #addPlace(): Promise<AgentPlace> {
    const { ports, wrapper = [] } = await this.network.addPlace();
    return { ports, wrapper: ["setsid", ...wrapper] };
  }

  async #startAgents(region: DistantRegion): Promise<void> {
    const { folder, servers, clients, clientPlaces } = region;
    for (const server of servers) server.config = [this.#agentConfig(region, "server"), this.#serverConfig(region)];
    await Promise.all(servers.map((server) => server.start()));
    writeFileSync(join(folder, "client.hcl"), this.#agentConfig(region, "client") + clientConfig(region));
    for (const { ports, wrapper } of clientPlaces) {
      const name = `client-${clients.length + 1}`;
      const args = ["-config", "client.hcl", "-node", name, "-data-dir", join(folder, name)];
      clients.push(await AgentProcess.start(args, folder, ports, "started", wrapper));
    }
  }

  async #isReady(region: DistantRegion): Promise<boolean> {
    const { address } = await region.leader();
    const answer = await fetch(`${address}/v1/nodes`, { headers: { "X-Nomad-Token": this.token } });
    const nodes = answer.ok ? ((await answer.json()) as { Status: string }[]) : undefined;
    return nodes?.filter(({ Status }) => Status === "ready").length === this.#clients;
  }

  #agentConfig({ name }: DistantRegion, role: "server" | "client"): string {
    return `region = "${name}"
acl { enabled = true }
tls {
  rpc = true
  ca_file = "${privatePath(this.#folder, "ca.pem")}"
  cert_file = "${privatePath(this.#folder, `${name}-${role}.pem`)}"
  key_file = "${privatePath(this.#folder, `${name}-${role}-key.pem`)}"
}
`;
  }

  /** Returns the `server` block. Its `raft_multiplier` lets many regions share few CPUs without constant elections. */
  #serverConfig(region: DistantRegion): string {
    const known = new Set([...region.servers, ...this.authority.servers.slice(0, 1)]);
    return `server {
  bootstrap_expect = ${SERVERS}
  encrypt = "${this.#gossipKey}"
  authoritative_region = "${this.authority.name}"
  raft_multiplier = 3
  client_introduction { enforcement = "none" }
  server_join { retry_join = ${JSON.stringify([...known].map(({ gossipAddress }) => gossipAddress))} }
}
`;
  }
}

function clientConfig({ servers }: DistantRegion): string {
  return `client {
  enabled = true
  servers = ${JSON.stringify(servers.map(({ rpcAddress }) => rpcAddress))}
}
plugin "raw_exec" {
  config { enabled = true }
}
`;
}
