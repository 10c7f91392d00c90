import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readdirSync, readFileSync, readlinkSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { component, type ConsulOptions, ConsulProcess, freeTcpPorts, until } from "#test/support";

const root = join(import.meta.dirname, "../../..");
const OUTPUT_MAX = 40_000;

export interface Ran {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

/** A process that a test has started, with its output. */
export class Child {
  readonly process: ChildProcess;
  output = "";

  constructor(process: ChildProcess) {
    this.process = process;
    for (const stream of [process.stdout, process.stderr])
      stream?.on("data", (chunk: Buffer) => (this.output = (this.output + chunk.toString()).slice(-OUTPUT_MAX)));
  }

  get isAlive(): boolean {
    return this.process.exitCode === null && this.process.signalCode === null;
  }

  async end(signal: NodeJS.Signals): Promise<number | null> {
    if (!this.isAlive) return this.process.exitCode;
    const exited = new Promise((resolve) => this.process.once("exit", resolve));
    this.process.kill(signal);
    await exited;
    return this.process.exitCode;
  }
}

/** The behaviour of a test service; see `app.cjs`. */
interface Behaviour {
  readonly errorRate?: number;
  readonly delayMs?: number;
  /** The name of a calling service that gets only errors. */
  readonly failsFor?: string;
  /** Whether the service holds its answers back. It sends them when this is set to false again. */
  readonly hangs?: boolean;
}

/** A running test service. */
interface App {
  readonly port: number;
  readonly child: Child;
  readonly service: string;
  readonly version: string;
}

/** A test environment with a Consul agent, test services, and sidecars that are started with the `drover` command. */
export class MeshWorld {
  readonly consul: ConsulProcess;
  readonly folder = mkdtempSync(join(tmpdir(), "drover-mesh-test-"));
  readonly #children: Child[] = [];
  readonly #sidecars = new Map<string, Child>();
  readonly apps = new Map<string, App>();

  private constructor(consul: ConsulProcess) {
    this.consul = consul;
  }

  static async start(options: ConsulOptions = {}): Promise<MeshWorld> {
    return new MeshWorld(await ConsulProcess.start(options));
  }

  get runFolder(): string {
    return join(this.folder, "run");
  }

  /** Starts a test service and registers it. Returns its port. */
  async app(id: string, service: string, version: string): Promise<number> {
    const [port] = (await freeTcpPorts(1)) as [number];
    const script = join(import.meta.dirname, "app.cjs");
    const child = this.#child(spawn(process.execPath, [script, String(port), version]));
    this.apps.set(id, { port, child, service, version });
    await until(`${id} listens`, () => child.output.includes("listening"));
    await this.register(id);
    return port;
  }

  /** Registers a running test service with Consul. */
  async register(id: string): Promise<void> {
    const app = this.apps.get(id);
    const registration = { ID: id, Name: app?.service, Port: app?.port, Meta: { version: app?.version } };
    await this.consul.call("/agent/service/register", registration);
  }

  async behave(id: string, behaviour: Behaviour): Promise<void> {
    const app = this.apps.get(id);
    await fetch(`http://127.0.0.1:${app?.port}/behave`, { method: "PUT", body: JSON.stringify(behaviour) });
  }

  async config(entry: object): Promise<void> {
    await this.consul.call("/config", entry);
  }

  /** Starts a sidecar and waits until its check passes. */
  async sidecar(id: string, args: readonly string[] = []): Promise<Child> {
    // Choose a port outside Consul's own range, because other tests use that range at the same time.
    const [port] = (await freeTcpPorts(1)) as [number];
    const own = args.includes("-port") ? [] : ["-port", String(port)];
    const envoy = component("envoy") ?? "";
    const child = this.drover(["mesh", "proxy", "-sidecar-for", id, "-envoy", envoy, ...own, ...args]);
    this.#sidecars.set(id, child);
    await until(`the sidecar of ${id} is healthy`, () => this.isHealthy(id, child), 90_000).catch((error: Error) => {
      throw new Error(`${error.message}\n${child.output}`);
    });
    return child;
  }

  /**
   * Waits until many requests through a local port all succeed. A sidecar's check may pass a moment before its upstreams
   * can be reached, and the sidecar may know only some versions of a service at first.
   */
  async goesThrough(port: number): Promise<void> {
    const isAnswered = async (): Promise<boolean> => {
      const answer = await fetch(`http://127.0.0.1:${port}/`).catch(() => undefined);
      await answer?.text();
      return answer?.status === 200;
    };
    const areAnswered = async (): Promise<boolean> =>
      !(await Promise.all(Array.from({ length: 40 }, isAnswered))).includes(false);
    await until("requests go through", areAnswered);
  }

  async isHealthy(id: string, child: Child): Promise<boolean> {
    if (!child.isAlive) throw new Error(`it ended:\n${child.output}`);
    // This request can fail if the agent has reached its connection limit. The sidecar then counts as not healthy yet.
    const checks = await this.consul.call<Record<string, { Status: string }>>("/agent/checks").catch(() => undefined);
    return checks?.[`drover-mesh:${id}-sidecar-proxy`]?.Status === "passing";
  }

  sidecarOf(id: string): Child {
    const child = this.#sidecars.get(id);
    if (!child) throw new Error(`no sidecar of ${id}`);
    return child;
  }

  /** Returns the sidecar that relays the requests of all sidecars to Consul, or undefined if there is none. */
  relaying(): { readonly id: string; readonly child: Child } | undefined {
    const links = readdirSync(this.runFolder).filter((name) => /^consul-[0-9a-f]+$/.test(name));
    const pids = links.map((name) => Number(readlinkSync(join(this.runFolder, name)).split("-").at(-1)));
    const found = [...this.#sidecars].find(([, child]) => child.isAlive && pids.includes(child.process.pid ?? 0));
    return found && { id: found[0], child: found[1] };
  }

  /** Starts a command that keeps running. */
  drover(args: readonly string[]): Child {
    return this.#child(spawn(process.execPath, [join(root, "bin/drover"), ...args], { env: this.#env() }));
  }

  /** The same as `drover`, but on a terminal. */
  onTerminal(args: readonly string[]): Child {
    const line = [process.execPath, join(root, "bin/drover"), ...args].join(" ");
    return this.#child(spawn("/usr/bin/script", ["-qec", line, "/dev/null"], { env: this.#env() }));
  }

  /** Runs a command and waits until it exits. */
  run(...args: readonly string[]): Ran {
    const done = spawnSync(process.execPath, [join(root, "bin/drover"), ...args], {
      env: this.#env(),
      encoding: "utf8",
    });
    return { code: done.status, out: done.stdout, err: done.stderr };
  }

  /** The same as `run`, but without blocking this process, so that it can send requests in the meantime. */
  async runAsync(...args: readonly string[]): Promise<Ran> {
    const child = spawn(process.execPath, [join(root, "bin/drover"), ...args], { env: this.#env() });
    let [out, err] = ["", ""];
    child.stdout.on("data", (chunk: Buffer) => (out += chunk.toString()));
    child.stderr.on("data", (chunk: Buffer) => (err += chunk.toString()));
    const code = await new Promise<number | null>((resolve) => child.once("close", resolve));
    return { code, out, err };
  }

  /** Returns the records of all proxies in this environment. */
  records(): { proxyId: string; envoy?: { pid: number }; port: number; folder: string }[] {
    return (
      readdirSync(this.runFolder, { withFileTypes: true })
        // A proxy that could not start has a folder but no record.
        .filter((entry) => entry.isDirectory() && existsSync(join(this.runFolder, entry.name, "record.json")))
        .map((entry) => {
          const folder = join(this.runFolder, entry.name);
          return { ...JSON.parse(readFileSync(join(folder, "record.json"), "utf8")), folder };
        })
    );
  }

  envoyOf(id: string): { pid: number; folder: string } {
    const record = this.records().find((each) => each.proxyId === `${id}-sidecar-proxy`);
    if (!record?.envoy) throw new Error(`no Envoy of ${id}`);
    return { pid: record.envoy.pid, folder: record.folder };
  }

  async stop(): Promise<void> {
    for (const child of this.#sidecars.values()) child.process.kill("SIGKILL");
    for (const { envoy } of this.#records()) if (envoy) kill(envoy.pid);
    for (const child of this.#children) child.process.kill("SIGKILL");
    await this.consul.stop();
    rmSync(this.folder, { recursive: true, force: true });
  }

  #records(): ReturnType<MeshWorld["records"]> {
    try {
      return this.records();
    } catch {
      return [];
    }
  }

  #env(): NodeJS.ProcessEnv {
    return { ...process.env, CONSUL_HTTP_ADDR: this.consul.address, DROVER_MESH_RUN: this.runFolder };
  }

  #child(process: ChildProcess): Child {
    const child = new Child(process);
    this.#children.push(child);
    return child;
  }
}

function kill(pid: number): void {
  try {
    process.kill(pid, "SIGKILL");
  } catch {
    // The process has already exited.
  }
}
