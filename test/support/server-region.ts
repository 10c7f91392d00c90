import { randomBytes } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type AgentPorts, AgentProcess, freePorts, hostOf, until } from "./agent-process.ts";

/** Says where an agent runs. `wrapper` is a command such as nsenter. */
export interface AgentPlace {
  readonly ports: AgentPorts;
  readonly wrapper?: readonly string[];
}

/** One server of a `ServerRegion`. It keeps its ports and its data when it restarts. */
export class RegionServer {
  readonly name: string;
  readonly host: string;
  readonly address: string;
  readonly rpcAddress: string;
  readonly gossipAddress: string;
  readonly dataDir: string;
  /** The contents of the configuration files for the next start. Later ones override earlier ones. */
  config: readonly string[] = [];
  /** The program for the next start, if it is not the one of this checkout. */
  program: string | undefined;
  readonly #folder: string;
  readonly #ports: AgentPorts;
  readonly #wrapper: readonly string[];
  #agent: AgentProcess | undefined;

  constructor(name: string, folder: string, { ports, wrapper = [] }: AgentPlace) {
    this.name = name;
    this.host = hostOf(ports);
    this.address = `http://${this.host}:${ports.http}`;
    this.rpcAddress = `${this.host}:${ports.rpc}`;
    this.gossipAddress = `${this.host}:${ports.serf}`;
    this.dataDir = join(folder, name);
    this.#folder = folder;
    this.#ports = ports;
    this.#wrapper = wrapper;
  }

  get agent(): AgentProcess {
    if (!this.#agent) throw new Error(`${this.name} has not been started`);
    return this.#agent;
  }

  get isAlive(): boolean {
    return this.#agent?.isAlive ?? false;
  }

  get id(): string {
    return (JSON.parse(readFileSync(join(this.dataDir, "server/identity.json"), "utf8")) as { serverId: string })
      .serverId;
  }

  /** Starts the server. Resolves when it reports that it has started, even if it has no leader yet. */
  async start(): Promise<void> {
    const files = this.config.flatMap((text, position) => {
      const path = `${this.dataDir}-${position}.hcl`;
      writeFileSync(path, text);
      return ["-config", path];
    });
    const args = [...files, "-server", "-node", this.name, "-data-dir", this.dataDir];
    this.#agent = await AgentProcess.start(args, this.#folder, this.#ports, "started", this.#wrapper, this.program);
  }

  async kill(): Promise<void> {
    await this.#agent?.kill();
  }

  async stop(): Promise<void> {
    await this.#agent?.stop();
  }

  /** Returns the RPC address of the server that this one considers the leader. */
  knownLeader(): Promise<string | undefined> {
    return this.agent.call<string>("/v1/status/leader").catch(() => undefined);
  }
}

/** A region of several real servers with a gossip key, in a temporary folder. */
export class ServerRegion {
  readonly folder: string;
  readonly gossipKey = randomBytes(32).toString("base64");
  readonly servers: RegionServer[] = [];

  constructor(folder = mkdtempSync(join(tmpdir(), "drover-region-"))) {
    this.folder = folder;
  }

  /** Resolves when the servers have elected a leader. `config` is a further configuration file for all of them. */
  static async start({
    count = 3,
    config = "",
    folder = "",
    program = "",
    places = [] as AgentPlace[],
  } = {}): Promise<ServerRegion> {
    const region = new ServerRegion(folder || undefined);
    for (let added = 0; added < count; added++) await region.add(places[added]);
    const common = `server {
      bootstrap_expect = ${count}
      encrypt = "${region.gossipKey}"
      server_join { retry_join = ${JSON.stringify(region.servers.map((server) => server.gossipAddress))} }
    }`;
    for (const server of region.servers) server.config = [common, config];
    if (program) for (const server of region.servers) server.program = program;
    const starts = region.servers.map((server) => server.start());
    try {
      await Promise.all(starts);
      await region.leader();
      return region;
    } catch (error) {
      await Promise.allSettled(starts);
      await Promise.all(region.servers.map((server) => server.kill()));
      throw error;
    }
  }

  /** Prepares another server with the configuration of the first one, but does not start it. */
  async add(place?: AgentPlace): Promise<RegionServer> {
    const server = new RegionServer(
      `server-${this.servers.length + 1}`,
      this.folder,
      place ?? { ports: await freePorts() },
    );
    server.config = this.servers[0]?.config ?? [];
    this.servers.push(server);
    return server;
  }

  get running(): RegionServer[] {
    return this.servers.filter((server) => server.isAlive);
  }

  /** Waits until these servers agree that one of them leads. */
  leader(among = this.running): Promise<RegionServer> {
    return until("a leader", async () => {
      const named = await Promise.all(among.map((server) => server.knownLeader()));
      return among.find(({ rpcAddress }) => named.every((address) => address === rpcAddress));
    }).catch((error: Error) => {
      throw new Error([error.message, ...among.map(({ name, agent }) => `${name}:\n${agent.output}`)].join("\n"));
    });
  }

  async followers(): Promise<RegionServer[]> {
    const leader = await this.leader();
    return this.running.filter((server) => server !== leader);
  }

  async close(): Promise<void> {
    await Promise.all(this.servers.map((server) => server.kill()));
    rmSync(this.folder, { recursive: true, force: true });
  }
}
