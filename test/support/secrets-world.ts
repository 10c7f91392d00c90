import { existsSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type AgentPorts, AgentProcess, freePorts, until } from "./agent-process.ts";
import { component } from "./components.ts";
import { ConsulProcess } from "./consul-process.ts";
import { drover } from "./drover.ts";
import { PostgresProcess, postgresProgram } from "./postgres-process.ts";
import { killStrays } from "./stray.ts";
import { VaultProcess } from "./vault-process.ts";

const AGENT_CONFIG = `
server { enabled = true, bootstrap_expect = 1, heartbeat_grace = "2m" }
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

/** An agent together with OpenBao, PostgreSQL, and a Consul that has ACLs and TLS. */
export class SecretsWorld {
  readonly folder: string;
  readonly vault: VaultProcess;
  readonly consul: ConsulProcess;
  readonly postgres: PostgresProcess;
  readonly #ports: AgentPorts;
  #agent: AgentProcess | undefined;
  #slowestStartMs = 0;

  private constructor(folder: string, parts: readonly [VaultProcess, ConsulProcess, PostgresProcess, AgentPorts]) {
    this.folder = folder;
    [this.vault, this.consul, this.postgres, this.#ports] = parts;
  }

  static isInstalled(): boolean {
    return Boolean(component("bao") && component("consul") && postgresProgram("postgres"));
  }

  /** Starts everything except the agent. */
  static async start(folder: string): Promise<SecretsWorld> {
    const starts = [
      VaultProcess.start(),
      ConsulProcess.start({ acl: true, tls: true }),
      PostgresProcess.start(),
    ] as const;
    try {
      return new SecretsWorld(folder, await Promise.all([...starts, freePorts()]));
    } catch (error) {
      await Promise.allSettled(starts.map(async (start) => (await start).stop()));
      throw error;
    }
  }

  /** Starts the agent, and lets its tasks log in. The Vault role `database` may draw all database credentials. */
  async connect(moreConfig = ""): Promise<void> {
    const { vault, consul, postgres } = this;
    writeFileSync(join(this.folder, "agent.hcl"), AGENT_CONFIG + vault.agentBlock() + consul.agentBlock() + moreConfig);
    await this.startAgent();
    await Promise.all([
      vault.trust(this.agent.address),
      consul.trust(this.agent.address),
      vault.connectDatabase(postgres.url),
    ]);
    await vault.addRole("database", ["database/creds/*"]);
  }

  get agent(): AgentProcess {
    if (!this.#agent) throw new Error("the agent has not been started");
    return this.#agent;
  }

  /** A lease that is short, but long enough for a machine that needs this much time to start an agent. */
  get shortLeaseSeconds(): number {
    return Math.min(Math.max(3, Math.ceil(this.#slowestStartMs / 1000)), 12);
  }

  async startAgent(): Promise<void> {
    const startMs = performance.now();
    this.#agent = await AgentProcess.start(this.#arguments, this.folder, this.#ports);
    this.#slowestStartMs = Math.max(this.#slowestStartMs, performance.now() - startMs);
  }

  /** Lists the files in which the agent keeps tokens and leases. */
  grantFiles(): string[] {
    const folder = join(this.folder, "data/client/vault");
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
    await until(`Consul lists [${names.join()}]`, matches, 30_000).catch((error: Error) => {
      throw new Error(`${error.message}; it lists [${found}]`);
    });
  }

  async stop(): Promise<void> {
    await Promise.all([this.#agent?.kill(), this.vault.stop(), this.consul.stop(), this.postgres.stop()]);
    writeFileSync(join(this.folder, "vault.log"), this.vault.log);
    writeFileSync(join(this.folder, "consul.log"), this.consul.output);
    await drover(["agent", "stop-tasks", ...this.#arguments], this.folder);
    killStrays(this.folder);
  }

  get #arguments(): string[] {
    return ["-config", join(this.folder, "agent.hcl"), "-data-dir", join(this.folder, "data")];
  }
}
