import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { orThrow } from "#core/base";
import { TemplateStatus } from "#core/model";
import { decodeJson } from "#core/wire";
import { type AgentPorts, AgentProcess, freePorts, until } from "./agent-process.ts";
import { CONSUL_TOKEN, ConsulProcess } from "./consul-process.ts";
import { drover } from "./drover.ts";
import type { AllocRow } from "./script-job.ts";
import { killStrays } from "./stray.ts";
import type { VaultProcess } from "./vault-process.ts";
import { WatchedJob } from "./watched-job.ts";

const CONFIG = `
server { enabled = true }
client {
  enabled = true
  network_interface = "lo"
  gc_max_allocs = 500
  gc_disk_usage_threshold = 100
  template {
    wait {
      min = "10ms"
      max = "1s"
    }
  }
}
plugin "raw_exec" {
  config { enabled = true }
}
`;

/** One agent whose tasks log in to a real Consul with ACLs and TLS, and to a real Vault. */
export class TemplateRegion {
  readonly folder = mkdtempSync(join(tmpdir(), "drover-live-templates-"));
  readonly consul: ConsulProcess;
  agent!: AgentProcess;
  readonly #ports: AgentPorts;

  private constructor(consul: ConsulProcess, ports: AgentPorts) {
    this.consul = consul;
    this.#ports = ports;
  }

  /**
   * Starts Consul and the agent. `config` is added to the agent's configuration, and must contain the `vault` block.
   */
  static async start(vault: VaultProcess, config: string): Promise<TemplateRegion> {
    const region = new TemplateRegion(await ConsulProcess.start({ acl: true, tls: true }), await freePorts());
    writeFileSync(join(region.folder, "agent.hcl"), CONFIG + region.consul.agentBlock() + config);
    await region.#connect(vault).catch(async (error: unknown) => {
      await region.#kill();
      throw error;
    });
    return region;
  }

  async #connect(vault: VaultProcess): Promise<void> {
    await this.startAgent();
    // Fetch the keys first. On a busy machine, generating the first signing key takes longer than Vault would wait.
    await this.agent.call("/.well-known/jwks.json");
    await Promise.all([this.consul.trust(this.agent.address), vault.trust(this.agent.address)]);
  }

  async startAgent(): Promise<void> {
    this.agent = await AgentProcess.start(["-config", "agent.hcl", "-data-dir", this.#data], this.folder, this.#ports);
  }

  /** Runs a task with these templates. By default they write to `local/out` and do not tell the task of changes. */
  run(
    id: string,
    blocks: readonly (string | object)[],
    task: object = {},
    script = "echo up; exec sleep 600",
  ): Promise<WatchedJob> {
    const usual = { DestPath: "local/out", Splay: 0, ChangeMode: "noop" };
    const Templates = blocks.map((block) => ({
      ...usual,
      ...(typeof block === "string" ? { EmbeddedTmpl: block } : block),
    }));
    return WatchedJob.run(this.agent, this.#data, id, script, { task: { Templates, ...task } });
  }

  async putKey(path: string, body: string): Promise<void> {
    const headers = { "x-consul-token": CONSUL_TOKEN };
    const answer = await fetch(`${this.consul.address}/v1/kv/${encodeURI(path)}`, { method: "PUT", headers, body });
    if ((await answer.text()).trim() !== "true") throw new Error(`Consul refused the key ${path}`);
  }

  async status(job: WatchedJob): Promise<TemplateStatus[]> {
    const rows = await this.agent.call<unknown[]>(`/v1/client/allocation/${basename(job.folder)}/templates`);
    return rows.map((row) => orThrow(decodeJson(TemplateStatus, row)));
  }

  async render(job: WatchedJob): Promise<void> {
    await this.agent.call(`/v1/client/allocation/${basename(job.folder)}/render-templates`, {});
  }

  command(...args: string[]): ReturnType<typeof drover> {
    return drover(args, this.folder, this.agent.address);
  }

  async stop(): Promise<void> {
    try {
      await this.#removeAllocations();
    } finally {
      await this.#kill();
    }
  }

  async #kill(): Promise<void> {
    await Promise.all([this.agent?.kill(), this.consul.stop()]);
    killStrays(this.folder);
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 5 });
  }

  /**
   * Stops all jobs and garbage collects their allocations, because only the agent removes the mounts and control groups
   * of isolated tasks.
   */
  async #removeAllocations(): Promise<void> {
    const jobs = await this.agent.call<{ ID: string; Namespace: string }[]>("/v1/jobs?namespace=*");
    for (const { ID, Namespace } of jobs)
      await this.agent.call(`/v1/job/${ID}?namespace=${Namespace}&no_shutdown_delay=true`, undefined, "DELETE");
    await until("all tasks end", async () =>
      (await this.agent.call<AllocRow[]>("/v1/allocations")).every(({ ClientStatus }) => ClientStatus !== "running"),
    );
    await fetch(`${this.agent.address}/v1/client/gc`, { method: "PUT" });
  }

  get #data(): string {
    return join(this.folder, "data");
  }
}
