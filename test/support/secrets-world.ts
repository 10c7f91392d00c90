import { existsSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type AgentPorts, AgentProcess, freePorts, until } from "./agent-process.ts";
import { component } from "./components.ts";
import { ConsulProcess } from "./consul-process.ts";
import { drover } from "./drover.ts";
import { PostgresProcess, postgresProgram } from "./postgres-process.ts";
import { killStrays } from "./stray.ts";
import { VaultProcess } from "./vault-process.ts";

const SERVER_CONFIG = 'server { enabled = true, bootstrap_expect = 1, heartbeat_grace = "2m" }\n';
/**
 * A wrapper that starts the client without the optimising compiler, which costs more than it saves in a process that
 * lives for seconds.
 */
const WITHOUT_OPTIMISER = ["/bin/sh", "-c", 'exec "$0" --no-opt "$@"'];
const CLIENT_CONFIG = `
client {
  enabled = true
  network_interface = "lo"
  options = { "driver.allowlist" = "raw_exec" }
  gc_disk_usage_threshold = 100
  template {
    vault_default_lease_duration = "1s"
    wait { min = "10ms", max = "50ms" }
  }
}
plugin "raw_exec" { config { enabled = true } }
`;

type Ports = readonly [server: AgentPorts, client: AgentPorts];

/** A server and a client together with OpenBao, PostgreSQL, and a Consul that has ACLs and TLS. */
export class SecretsWorld {
  readonly folder: string;
  readonly vault: VaultProcess;
  readonly consul: ConsulProcess;
  readonly postgres: PostgresProcess;
  readonly #ports: Ports;
  #server: AgentProcess | undefined;
  #client: AgentProcess | undefined;
  #slowestStartMs = 0;

  private constructor(folder: string, parts: readonly [VaultProcess, ConsulProcess, PostgresProcess, Ports]) {
    this.folder = folder;
    [this.vault, this.consul, this.postgres, this.#ports] = parts;
    process.once("exit", this.#onExit);
  }

  static isInstalled(): boolean {
    return Boolean(component("bao") && component("consul") && postgresProgram("postgres"));
  }

  /** Starts everything except the agents. */
  static async start(folder: string): Promise<SecretsWorld> {
    const starts = [
      VaultProcess.start(),
      ConsulProcess.start({ acl: true, tls: true }),
      PostgresProcess.start(),
    ] as const;
    try {
      return new SecretsWorld(folder, await Promise.all([...starts, Promise.all([freePorts(), freePorts()])]));
    } catch (error) {
      await Promise.allSettled(starts.map(async (start) => (await start).stop()));
      throw error;
    }
  }

  /**
   * Starts the agents, and sets up Vault and Consul so that tasks can log in. The Vault role `database` may request all
   * database credentials.
   */
  async connect(moreConfig = ""): Promise<void> {
    const { vault, consul, postgres } = this;
    const shared = vault.agentBlock() + consul.agentBlock() + moreConfig;
    const servers = `client { servers = ["127.0.0.1:${this.#ports[0].rpc}"] }\n`;
    writeFileSync(join(this.folder, "server.hcl"), SERVER_CONFIG + shared);
    writeFileSync(join(this.folder, "client.hcl"), CLIENT_CONFIG + servers + shared);
    await this.startAgents();
    await Promise.all([
      vault.trust(this.server.address),
      consul.trust(this.server.address),
      vault.connectDatabase(postgres.url),
    ]);
    await vault.addRole("database", ["database/creds/*"]);
  }

  get server(): AgentProcess {
    if (!this.#server) throw new Error("the server has not been started");
    return this.#server;
  }

  get client(): AgentProcess {
    if (!this.#client) throw new Error("the client has not been started");
    return this.#client;
  }

  /** The length of a short lease. It grows with the slowest start of the client so far, to suit a slow machine. */
  get shortLeaseSeconds(): number {
    return Math.min(Math.max(3, Math.ceil(this.#slowestStartMs / 700)), 12);
  }

  /** The poll interval. It is longer on a busy machine, which frequent polls would slow down further. */
  get pollMs(): number {
    return this.shortLeaseSeconds * 60;
  }

  /** Starts the server if it is not running, and then the client. */
  async startAgents(): Promise<void> {
    const [serverPorts, clientPorts] = this.#ports;
    if (!this.#server?.isAlive)
      this.#server = await AgentProcess.start(this.#arguments("server"), this.folder, serverPorts, "health");
    const startMs = performance.now();
    this.#client = await AgentProcess.start(
      this.#arguments("client"),
      this.folder,
      clientPorts,
      "started",
      WITHOUT_OPTIMISER,
    );
    this.#slowestStartMs = Math.max(this.#slowestStartMs, performance.now() - startMs);
  }

  /** Lists the files in which the agent keeps tokens and leases. */
  grantFiles(): string[] {
    const folder = join(this.folder, "client/client/vault");
    return existsSync(folder) ? readdirSync(folder).filter((name) => name.includes(".grant")) : [];
  }

  /** Waits until the catalogue has exactly one instance of each of these services, and no other service of a job. */
  async expectServices(names: readonly string[]): Promise<void> {
    type Catalogue = { Services: Record<string, { Service: string; Tags: string[] | null }> } | null;
    let found = "";
    const matches = async (): Promise<boolean> => {
      const services = Object.values((await this.consul.call<Catalogue>("/catalog/node/node-dc1"))?.Services ?? {});
      found = services
        .flatMap(({ Service, Tags }) => (Tags?.includes("job") ? [Service] : []))
        .sort()
        .join();
      return found === names.toSorted().join();
    };
    await until(`Consul lists [${names.join()}]`, matches, 30_000, this.pollMs).catch((error: Error) => {
      throw new Error(`${error.message}; it lists [${found}]`);
    });
  }

  /** Kills all processes. The signals are sent before the first `await`, so this also works in an `exit` handler. */
  readonly #killAll = (): Promise<unknown> =>
    Promise.all([
      this.#server?.kill(),
      this.#client?.kill(),
      this.vault.stop(),
      this.consul.stop(),
      this.postgres.stop(),
    ]);

  readonly #onExit = (): void => void this.#killAll();

  async stop(): Promise<void> {
    process.off("exit", this.#onExit);
    await this.#killAll();
    writeFileSync(join(this.folder, "vault.log"), this.vault.log);
    writeFileSync(join(this.folder, "consul.log"), this.consul.output);
    await drover(["agent", "stop-tasks", ...this.#arguments("client")], this.folder);
    killStrays(this.folder);
  }

  #arguments(agent: "server" | "client"): string[] {
    return ["-config", join(this.folder, `${agent}.hcl`), "-data-dir", join(this.folder, agent)];
  }
}
