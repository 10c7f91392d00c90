import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type AgentPorts, AgentProcess, freePorts, until } from "./agent-process.ts";
import { BUSYBOX_IMAGE, ContainerDaemon } from "./container-daemon.ts";
import { type AllocRow, scriptJob } from "./script-job.ts";
import { killStrays } from "./stray.ts";

/** A real agent with a private container daemon. Tests can kill and restart either of them. */
export class ContainerNode {
  agent: AgentProcess;
  readonly daemon: ContainerDaemon;
  readonly folder: string;
  readonly #ports: AgentPorts;

  private constructor(daemon: ContainerDaemon, folder: string, ports: AgentPorts, agent: AgentProcess) {
    this.agent = agent;
    this.daemon = daemon;
    this.folder = folder;
    this.#ports = ports;
  }

  static async start(kind: ContainerDaemon["kind"]): Promise<ContainerNode> {
    const daemon = await ContainerDaemon.start(kind);
    const folder = mkdtempSync(join(tmpdir(), "drover-containers-"));
    const client = 'client {\nenabled = true\nnetwork_interface = "lo"\ngc_disk_usage_threshold = 100\n}\n';
    writeFileSync(join(folder, "agent.hcl"), `server { enabled = true }\n${client}${daemon.pluginBlock()}`);
    const ports = await freePorts();
    try {
      return new ContainerNode(daemon, folder, ports, await startAgent(folder, ports));
    } catch (error) {
      await daemon.stop();
      rmSync(folder, { recursive: true });
      throw error;
    }
  }

  async resumeAgent(): Promise<void> {
    this.agent = await startAgent(this.folder, this.#ports);
  }

  /** Runs a script in a container, as a job that is never rescheduled. Resolves when the task runs. */
  async run(jobId: string, script: string, more: { group?: object; task?: object } = {}): Promise<AllocRow> {
    const config = { image: BUSYBOX_IMAGE, command: "sh", args: ["-c", script] };
    const task = { Driver: this.daemon.kind, Config: config, Resources: { CPU: 20, MemoryMB: 64 }, ...more.task };
    const group = { ReschedulePolicy: { Attempts: 0, Unlimited: false }, ...more.group };
    await this.agent.call("/v1/jobs", scriptJob(jobId, script, { type: "batch", task, group }));
    return this.reached(jobId, "running");
  }

  allocations(jobId: string): Promise<AllocRow[]> {
    return this.agent.call(`/v1/job/${jobId}/allocations`);
  }

  reached(jobId: string, status: string): Promise<AllocRow> {
    return until(`${jobId} is ${status}`, async () =>
      (await this.allocations(jobId)).find(({ ClientStatus }) => ClientStatus === status),
    );
  }

  path(allocation: AllocRow, file: string): string {
    return join(this.folder, "data/alloc", allocation.ID, file);
  }

  read(allocation: AllocRow, file: string): string {
    return readFileSync(this.path(allocation, file), "utf8");
  }

  async stop(): Promise<void> {
    await this.agent.stop();
    await this.daemon.stop();
    killStrays(this.folder);
    rmSync(this.folder, { recursive: true });
  }
}

function startAgent(folder: string, ports: AgentPorts): Promise<AgentProcess> {
  return AgentProcess.start(["-config", "agent.hcl", "-data-dir", join(folder, "data")], folder, ports);
}
