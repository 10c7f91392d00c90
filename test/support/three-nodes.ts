import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type AgentPorts, AgentProcess, freePorts, until } from "./agent-process.ts";
import { type CommandResult, drover } from "./drover.ts";
import { killStrays } from "./stray.ts";

const NODES = ["one", "two", "three"];
/**
 * The first dynamic port for tasks. The nodes share one address, so each gets its own range of ports. The ranges lie
 * above the ports that the kernel and other tests use.
 */
const TASK_PORTS_FIRST = 61_000;
const TASK_PORTS_PER_NODE = 300;
const TASK_PORT_RANGES = 5;
let regions = 0;

export interface Instance {
  readonly ID: string;
  readonly Name: string;
  readonly NodeID: string;
  readonly NodeName: string;
  readonly JobVersion: number;
  readonly DesiredStatus: string;
  readonly ClientStatus: string;
  readonly DeploymentStatus: { readonly Healthy: boolean | null } | null;
}

/** A region of four processes on one machine: the agent `server`, and the clients `one`, `two` and `three`. */
export class ThreeNodes {
  readonly folder: string;
  readonly #agents = new Map<string, AgentProcess>();
  readonly #ports = new Map<string, AgentPorts>();

  constructor(folder: string) {
    this.folder = folder;
  }

  /** Starts all agents. A silent node counts as down a few seconds after `graceSeconds`. */
  async start(graceSeconds: number): Promise<void> {
    for (const name of ["server", ...NODES]) this.#ports.set(name, await freePorts());
    const server = `server {\n enabled = true\n min_heartbeat_ttl = "2s"\n heartbeat_grace = "${graceSeconds}s"\n}\n`;
    writeFileSync(join(this.folder, "server.hcl"), server);
    const firstPort =
      TASK_PORTS_FIRST + ((process.pid + regions++) % TASK_PORT_RANGES) * NODES.length * TASK_PORTS_PER_NODE;
    for (const [at, name] of NODES.entries()) this.#configure(name, firstPort + at * TASK_PORTS_PER_NODE);
    await this.startAgent("server");
    await Promise.all(NODES.map((name) => this.startAgent(name)));
    await this.untilReady();
  }

  #configure(name: string, firstPort: number): void {
    const text = `name = "${name}"
      client {
        enabled           = true
        servers           = ["127.0.0.1:${this.#ports.get("server")?.rpc}"]
        network_interface = "lo"
        min_dynamic_port  = ${firstPort}
        max_dynamic_port  = ${firstPort + TASK_PORTS_PER_NODE - 1}
      }
      plugin "raw_exec" {
        config { enabled = true }
      }`;
    writeFileSync(join(this.folder, `${name}.hcl`), text);
  }

  get server(): AgentProcess {
    return this.#agents.get("server") as AgentProcess;
  }

  async startAgent(name: string): Promise<void> {
    const args = ["-config", `${name}.hcl`, "-data-dir", join(this.folder, name)];
    const readiness = name === "server" ? "health" : "answer";
    this.#agents.set(name, await AgentProcess.start(args, this.folder, this.#ports.get(name), readiness));
  }

  /** Sends SIGKILL to an agent. Its tasks keep running. */
  async kill(name: string): Promise<void> {
    await this.#agents.get(name)?.kill();
  }

  async untilReady(): Promise<void> {
    await until("all nodes are ready", async () => {
      const nodes = await this.server.call<{ Status: string }[]>("/v1/nodes");
      return nodes.filter(({ Status }) => Status === "ready").length === NODES.length;
    });
  }

  drover(...args: string[]): Promise<CommandResult> {
    return drover(args, this.folder, this.server.address);
  }

  /** Returns the allocations of a job that should run and have not ended. */
  async instances(job: string): Promise<Instance[]> {
    const all = await this.server.call<Instance[]>(`/v1/job/${job}/allocations`);
    return all.filter((each) => each.DesiredStatus === "run" && ["pending", "running"].includes(each.ClientStatus));
  }

  /** Returns the status of each deployment of a job, in the order of its versions. */
  async deployments(job: string): Promise<string[]> {
    const all = await this.server.call<{ JobVersion: number; Status: string }[]>(`/v1/job/${job}/deployments`);
    return all.toSorted((left, right) => left.JobVersion - right.JobVersion).map(({ Status }) => Status);
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#agents.keys()].map((name) => this.kill(name)));
    killStrays(this.folder);
  }
}
