import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Crowd } from "#test/clients";
import { type AgentPorts, AgentProcess, freePorts, scriptJob, until } from "#test/support";

const CONFIGURATION = `server {
  enabled = true
  min_heartbeat_ttl = "10m"
}
telemetry { prometheus_metrics = true }
`;
const JOBS = 20;
const ALLOCATIONS_PER_JOB = 500;

/** A server with simulated nodes, on which 20 jobs named `job-N` run 10,000 allocations. */
export class CrowdedRegion {
  readonly folder = mkdtempSync(join(tmpdir(), "drover-crowded-"));
  agent!: AgentProcess;
  ports!: AgentPorts;
  #crowd: Crowd | undefined;

  async start(nodes: number): Promise<void> {
    writeFileSync(join(this.folder, "agent.hcl"), CONFIGURATION);
    this.ports = await freePorts();
    await this.restart();
    const servers = [`127.0.0.1:${this.ports.rpc}`];
    this.#crowd = await Crowd.join({ servers, count: nodes, nodesPerConnection: 100, datacenters: 3 });
    for (let number = 0; number < JOBS; number++) await this.submit(`job-${number}`, ALLOCATIONS_PER_JOB);
    const isComplete = async (): Promise<boolean> => {
      const { JobTotals } = await this.agent.call<{ JobTotals: { RunningAllocations: number } }>("/v1/attention");
      return JobTotals.RunningAllocations === JOBS * ALLOCATIONS_PER_JOB;
    };
    await until("all allocations run", isComplete, 180_000);
  }

  async restart(): Promise<void> {
    const args = ["-config", "agent.hcl", "-data-dir", join(this.folder, "data")];
    this.agent = await AgentProcess.start(args, this.folder, this.ports, "health");
  }

  submit(id: string, count: number): Promise<unknown> {
    const task = { Resources: { CPU: 150, MemoryMB: 200 } };
    return this.agent.call("/v1/jobs", scriptJob(id, "true", { count, task, group: { Update: { MaxParallel: 0 } } }));
  }

  async stop(): Promise<void> {
    this.#crowd?.leave();
    await this.agent?.kill();
    rmSync(this.folder, { recursive: true, force: true });
  }
}
