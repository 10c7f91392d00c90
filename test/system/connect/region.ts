import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { type AllocRow, checkout, component, ConsulProcess, ContainerDaemon, drover, until } from "#test/support";
import { Machine } from "../network/machine.ts";

export const APP = join(checkout, "test/system/connect/app.cjs");
const ENVOY_IMAGE = "localhost/envoy:1";

export interface Alloc extends AllocRow {
  readonly DeploymentStatus: { readonly Healthy: boolean | null } | null;
  readonly NetworkStatus: { readonly Address: string } | null;
  readonly AllocatedResources: { readonly Shared: { readonly Ports: { Label: string; Value: number }[] } };
}

/** A machine with an agent, Docker, Envoy and a Consul whose ACLs deny everything by default. */
export class ConnectRegion {
  readonly machine = new Machine();
  consul!: ConsulProcess;
  docker!: ContainerDaemon;
  #imported: Promise<unknown> | undefined;

  async start(): Promise<void> {
    const { machine } = this;
    this.docker = await ContainerDaemon.start("docker");
    const plugins = `${this.docker.pluginBlock()}plugin "envoy" {\nconfig { binary = "${component("envoy")}" }\n}\n`;
    await machine.start("cpu_total_compute = 20000\nmemory_total_mb = 16000", async () => {
      this.consul = await ConsulProcess.start({ acl: true, machine });
      return plugins + this.consul.agentBlock();
    });
    await this.consul.trust(machine.agent.address);
    await this.consul.call("/config", { Kind: "proxy-defaults", Name: "global", Config: { protocol: "http" } });
  }

  async stop(): Promise<void> {
    try {
      await this.machine.stop();
    } finally {
      // Some parts are missing if the start has failed.
      await Promise.all([this.consul?.stop(), this.docker?.stop()]);
    }
  }

  allow(SourceName: string, DestinationName: string): Promise<unknown> {
    return this.consul.call("/connect/intentions", { SourceName, DestinationName, Action: "allow" }, "POST");
  }

  /** Writes a configuration entry of the native mesh. */
  async writeNative(entry: object, namespace = "default"): Promise<void> {
    const url = `${this.machine.agent.address}/v1/mesh/config?namespace=${namespace}`;
    const answer = await fetch(url, { method: "PUT", body: JSON.stringify(entry) });
    if (!answer.ok) throw new Error(await answer.text());
  }

  async command(...args: string[]): Promise<string> {
    return (await drover(args, this.machine.folder, this.machine.agent.address)).out;
  }

  /** Returns the name of an image that runs the real Envoy without privileges. The first call builds it. */
  async envoyImage(): Promise<string> {
    await (this.#imported ??= this.#importEnvoy());
    return ENVOY_IMAGE;
  }

  async #importEnvoy(): Promise<void> {
    const [envoy, archive] = [component("envoy") as string, this.machine.path("envoy.tar")];
    const libraries = execFileSync("ldd", [envoy], { encoding: "utf8" }).match(/\/\S+/g) ?? [];
    execFileSync("tar", ["-chf", archive, envoy, ...libraries], { stdio: "ignore" });
    await this.docker.command("import", "-c", `ENTRYPOINT ["${envoy}"]`, "-c", "USER 101", archive, ENVOY_IMAGE);
  }

  /** Registers a job with one group. */
  async register(name: string, group: string, namespace = "default"): Promise<void> {
    const update = 'update {\nmin_healthy_time = "1s"\n}';
    const JobHCL = `job "${name}" {\nnamespace = "${namespace}"\n${update}\ngroup "main" {\nephemeral_disk { size = 200 }\n${group}\n}\n}`;
    await this.machine.agent.call("/v1/jobs", { Job: await this.machine.agent.call("/v1/jobs/parse", { JobHCL }) });
  }

  /** Waits until the job has this number of healthy allocations that should run, and returns the first. */
  async healthy(job: string, count = 1): Promise<Alloc> {
    let all: Alloc[] = [];
    const look = async () => {
      all = await this.machine.agent.call<Alloc[]>(`/v1/job/${job}/allocations`);
      const well = all.filter((each) => each.DesiredStatus === "run" && each.DeploymentStatus?.Healthy);
      return well.length === count && well[0];
    };
    const { ID } = await until(`${job} is healthy`, look, 60_000, 300).catch(async (error: Error) => {
      const events = all.flatMap((each) => Object.values(each.TaskStates ?? {}).flatMap(({ Events }) => Events));
      const said = events.map(({ DisplayMessage }) => DisplayMessage).join("\n");
      throw new Error(`${error.message}\n${said}\n${await this.command("job", "why", job)}`);
    });
    return this.machine.agent.call(`/v1/allocation/${ID}`);
  }

  /** Returns the answers that the app of an allocation has got, once there are more than `least`. */
  tally(alloc: Alloc, least = 0): Promise<Record<string, number>> {
    return until("the app has called its upstream", async () => {
      const text = await (alloc.NetworkStatus?.Address
        ? this.machine.get("127.0.0.1:8080/tally", alloc.ID)
        : this.machine.get(`127.0.0.1:${portOf(alloc, "http")}/tally`));
      const tally = JSON.parse(text ?? "{}") as Record<string, number>;
      return Object.values(tally).reduce((sum, count) => sum + count, 0) > least && tally;
    });
  }
}

export function portOf({ AllocatedResources: resources }: Alloc, label: string): number | undefined {
  return resources.Shared.Ports.find(({ Label }) => Label.startsWith(label))?.Value;
}

/** Returns a block. Its lines are joined with line breaks, which HCL requires between the members of a block. */
export function block(head: string, ...lines: readonly string[]): string {
  return `${head} {\n${lines.join("\n")}\n}\n`;
}

export function task(command: string, ...args: readonly string[]): string {
  const config = block("config", `command = "${command}"`, `args = ${JSON.stringify(args).replaceAll("${", "$${")}`);
  return block('task "app"', 'driver = "raw_exec"', config);
}
