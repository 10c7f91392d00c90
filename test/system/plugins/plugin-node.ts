import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { identify, type ProcessIdentity } from "#client/process";
import {
  type AgentPorts,
  AgentProcess,
  type AllocRow,
  buildGoProgram,
  type CommandResult,
  drover,
  eventLines,
  freePorts,
  killStrays,
  scriptJob,
  until,
} from "#test/support";

export interface NodeRow {
  readonly Status: string;
  readonly Attributes: Readonly<Record<string, string>>;
  readonly Drivers: Readonly<Record<string, { readonly Healthy: boolean; readonly HealthDescription: string }>>;
  readonly NodeResources: {
    readonly Devices: readonly { readonly Instances: readonly { Healthy: boolean }[] }[] | null;
  };
}

/** An agent with a server and a client, whose plugins are programs of test/plugins/go-plugin. */
export class PluginNode {
  readonly folder = mkdtempSync(join(tmpdir(), "drover-plg-"));
  readonly plugins = join(this.folder, "plugins");
  #agent: AgentProcess | undefined;
  #ports: AgentPorts | undefined;

  get agent(): AgentProcess {
    return this.#agent as AgentProcess;
  }

  async install(program: "driver" | "device", file: string): Promise<void> {
    mkdirSync(this.plugins, { recursive: true, mode: 0o755 });
    copyFileSync(await buildGoProgram(`test/plugins/go-plugin/${program}`), join(this.plugins, file));
  }

  configure(blocks: string): void {
    const client = 'client {\nenabled = true\nnetwork_interface = "lo"\n}\n';
    writeFileSync(join(this.folder, "agent.hcl"), `server {\nenabled = true\n}\n${client}${blocks}`);
  }

  async start(): Promise<void> {
    const args = ["-config", "agent.hcl", "-data-dir", join(this.folder, "data"), "-plugin-dir", this.plugins];
    this.#agent = await AgentProcess.start(args, this.folder, (this.#ports ??= await freePorts()), "started");
    await until("the node is ready", async () => (await this.node().catch(() => undefined))?.Status === "ready");
  }

  command(...args: readonly string[]): Promise<CommandResult> {
    return drover(args, this.folder, this.agent.address);
  }

  stopTasks(): Promise<CommandResult> {
    return drover(["agent", "stop-tasks", "-data-dir", join(this.folder, "data")], this.folder);
  }

  async node(): Promise<NodeRow> {
    const [first] = await this.agent.call<{ ID: string }[]>("/v1/nodes");
    return this.agent.call(`/v1/node/${first?.ID}`);
  }

  /** Runs a job with one task, and waits until its allocation has the status. */
  async run(id: string, task: object, status = "running", group: object = {}): Promise<AllocRow> {
    const once = { ReschedulePolicy: { Attempts: 0, Unlimited: false }, ...group };
    await this.agent.call("/v1/jobs", scriptJob(id, "", { type: "batch", task, group: once }));
    return this.allocation(id, status);
  }

  allocation(job: string, status: string): Promise<AllocRow> {
    return until(`${job} is ${status}`, async () => {
      const [row] = await this.agent.call<AllocRow[]>(`/v1/job/${job}/allocations`);
      if (row?.ClientStatus === "failed" && status !== "failed") throw new Error(eventLines(row).join("\n"));
      return row?.ClientStatus === status && row;
    });
  }

  pathIn({ ID }: AllocRow, path: string): string {
    return join(this.folder, "data/alloc", ID, path);
  }

  /** Waits until a file of an allocation has content, and returns that. */
  read(alloc: AllocRow, path = "alloc/logs/main.stdout.0"): Promise<string> {
    const file = this.pathIn(alloc, path);
    return until(`${path} has content`, () => (existsSync(file) && readFileSync(file, "utf8")) || undefined);
  }

  /** Finds the processes whose command line begins with the path of a plugin. */
  processesOf(file: string): ProcessIdentity[] {
    return readdirSync("/proc").flatMap((pid) => {
      try {
        const isPlugin = readFileSync(`/proc/${pid}/cmdline`, "utf8").startsWith(`${join(this.plugins, file)}\0`);
        return (isPlugin && identify(Number(pid))) || [];
      } catch {
        return [];
      }
    });
  }

  async close(): Promise<void> {
    await this.#agent?.stop();
    await this.stopTasks();
    killStrays(this.folder);
    rmSync(this.folder, { recursive: true, force: true });
  }
}
