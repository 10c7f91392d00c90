import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import {
  closeSync,
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { until } from "./agent-process.ts";
import { rootComponents } from "./components.ts";
import { freeTcpPorts } from "./free-ports.ts";
import { killStrays } from "./stray.ts";

type Kind = "docker" | "podman";

/** Every daemon has this image. It contains only busybox, and sleeps unless it gets a command. */
export const BUSYBOX_IMAGE = "localhost/busybox:1";

const BUSYBOX = "/bin/busybox";
const DAEMONS = { docker: "/usr/sbin/dockerd", podman: "/usr/bin/podman" };

async function run(program: string, ...args: string[]): Promise<string> {
  return (await promisify(execFile)(program, args)).stdout.trim();
}

/**
 * A real dockerd or Podman service with its own socket, storage and bridge. A test can kill it while other tests run,
 * and only agents that are configured with `pluginBlock` see it.
 */
export class ContainerDaemon {
  readonly kind: Kind;
  readonly endpoint: string;
  /** The values that another process passes to `afterReboot` to start this daemon again. */
  readonly home: { readonly kind: Kind; readonly unique: number; readonly folder: string };
  readonly #folder: string;
  readonly #bridge: string;
  /** The first three octets of the addresses on the bridge. */
  readonly #subnet: string;
  #child: ChildProcess | undefined;

  private constructor(kind: Kind, unique: number, folder = mkdtempSync(join(tmpdir(), "drover-daemon-"))) {
    this.home = { kind, unique, folder };
    this.#folder = folder;
    this.kind = kind;
    this.endpoint = `unix://${this.#folder}/api.sock`;
    this.#bridge = `ctrtest${unique}`;
    this.#subnet = `10.${unique >> 8}.${unique & 255}`;
  }

  static isAvailable(kind: Kind): boolean {
    return rootComponents(DAEMONS[kind], BUSYBOX);
  }

  static async start(kind: Kind, options = { liveRestore: true }): Promise<ContainerDaemon> {
    const [unique] = (await freeTcpPorts(1)) as [number];
    const daemon = new ContainerDaemon(kind, unique);
    try {
      await daemon.#prepare();
      await daemon.resume(options);
      await daemon.importImage(BUSYBOX_IMAGE);
      return daemon;
    } catch (error) {
      await daemon.stop();
      throw error;
    }
  }

  /** Starts a daemon again on a simulated machine that has lost its processes, its network and its runtime files. */
  static async afterReboot({ kind, unique, folder }: ContainerDaemon["home"]): Promise<ContainerDaemon> {
    const daemon = new ContainerDaemon(kind, unique, folder);
    for (const name of ["run", "tmp", "addresses"]) rmSync(daemon.#path(name), { recursive: true, force: true });
    await daemon.#addBridge();
    await daemon.resume();
    return daemon;
  }

  /** Returns the block for an agent's configuration. `more` contains further options. */
  pluginBlock(more = ""): string {
    const options = `endpoint = "${this.endpoint}"\ninfra_image = "${BUSYBOX_IMAGE}"\n${more}`;
    return `plugin "${this.kind}" {\nconfig {\n${options}\n}\n}\n`;
  }

  /** Runs `docker` or `podman` against this daemon, and returns the output. */
  command(...args: string[]): Promise<string> {
    return run(`/usr/bin/${this.kind}`, this.kind === "docker" ? "--host" : "--url", this.endpoint, ...args);
  }

  /** Returns the ids of the containers whose names contain `name`, including those that have exited. */
  async containers(name = "."): Promise<string[]> {
    return (await this.command("ps", "--all", "--quiet", "--filter", `name=${name}`)).split("\n").filter(Boolean);
  }

  /** Creates an image from busybox. `changes` are instructions of a Dockerfile. */
  async importImage(name: string, ...changes: string[]): Promise<void> {
    const flags = ['CMD ["/bin/sleep", "86400"]', ...changes].flatMap((change) => ["--change", change]);
    await this.command("import", ...flags, this.#path("image.tar"), name);
  }

  /** Kills the daemon. Its containers keep running. */
  async kill(signal: NodeJS.Signals = "SIGKILL"): Promise<void> {
    if (this.#child?.kill(signal) === true) await once(this.#child, "exit");
  }

  /** Starts the daemon. Without `liveRestore`, dockerd stops the containers that are still running. */
  async resume({ liveRestore } = { liveRestore: true }): Promise<void> {
    // Remove the files that a killed daemon leaves behind. If a pid file named a zombie, the new daemon would take that
    // for a running process.
    for (const file of ["pid", "api.sock", "run/containerd/containerd.pid"]) rmSync(this.#path(file), { force: true });
    const log = openSync(this.#path("log"), "a");
    const args = this.kind === "docker" ? this.#dockerArguments(liveRestore) : this.#podmanArguments();
    const env = {
      PATH: "/usr/sbin:/usr/bin:/sbin:/bin",
      CONTAINERS_CONF: this.#path("containers.conf"),
      CONTAINERS_REGISTRIES_CONF: this.#path("registries.conf"),
    };
    const child = spawn(DAEMONS[this.kind], args, { cwd: this.#folder, env, stdio: ["ignore", log, log] });
    closeSync(log);
    this.#child = child;
    await until(`${this.kind} answers`, () => {
      if (child.exitCode !== null) throw new Error(readFileSync(this.#path("log"), "utf8"));
      return this.containers().catch(() => undefined);
    });
  }

  /** Removes the daemon with its containers, files and bridge. */
  async stop(): Promise<void> {
    if (this.#child?.killed === true) await this.resume();
    const left = await this.containers().catch(() => []);
    const atOnce = this.kind === "podman" ? ["--time", "0"] : [];
    if (left.length > 0) await this.command("rm", "--force", ...atOnce, ...left).catch(() => undefined);
    await this.kill("SIGTERM");
    killStrays(this.#folder);
    await run("ip", "link", "delete", this.#bridge).catch(() => undefined);
    const mounts = readFileSync("/proc/self/mounts", "utf8")
      .split(/\s/)
      .filter((word) => word.startsWith(`${this.#folder}/`));
    for (const mount of mounts.toReversed()) await run("umount", "--lazy", mount);
    rmSync(this.#folder, { recursive: true, force: true });
  }

  #path(name: string): string {
    return join(this.#folder, name);
  }

  async #addBridge(): Promise<void> {
    await run("ip", "link", "add", this.#bridge, "up", "type", "bridge");
    await run("ip", "address", "add", `${this.#subnet}.1/24`, "dev", this.#bridge);
  }

  async #prepare(): Promise<void> {
    for (const folder of ["image/bin", "image/etc", "image/tmp", "networks"])
      mkdirSync(this.#path(folder), { recursive: true });
    copyFileSync(BUSYBOX, this.#path("image/bin/busybox"));
    for (const name of (await run(BUSYBOX, "--list")).split("\n"))
      if (name !== "busybox") symlinkSync("busybox", this.#path(`image/bin/${name}`));
    await run("tar", "-C", this.#path("image"), "-cf", this.#path("image.tar"), ".");
    await this.#addBridge();
    if (this.kind === "docker") writeFileSync(this.#path("daemon.json"), "{}");
    else this.#configurePodman();
  }

  /** This dockerd leaves the firewall alone. Its proxy processes forward the ports. */
  #dockerArguments(liveRestore: boolean): string[] {
    return flagsOf({
      host: this.endpoint,
      "config-file": this.#path("daemon.json"),
      "data-root": this.#path("data"),
      "exec-root": this.#path("run"),
      pidfile: this.#path("pid"),
      "containerd-namespace": this.#bridge,
      bridge: this.#bridge,
      iptables: false,
      "ip-forward": false,
      "ip-masq": false,
      "live-restore": liveRestore,
    });
  }

  #podmanArguments(): string[] {
    const flags = flagsOf({
      root: this.#path("data"),
      runroot: this.#path("run"),
      tmpdir: this.#path("tmp"),
      "network-config-dir": this.#path("networks"),
      "storage-driver": "vfs",
      "cgroup-manager": "cgroupfs",
      "events-backend": "file",
      runtime: "runc",
    });
    return [...flags, "system", "service", "--time=0", this.endpoint];
  }

  #configurePodman(): void {
    // Podman's default limits are higher than those that a sandbox without CAP_SYS_RESOURCE may set.
    const limits = 'default_ulimits = ["nofile=1024:1024", "nproc=4096:4096"]';
    const network = `network_backend = "cni"\ndefault_network = "${this.#bridge}"`;
    writeFileSync(
      this.#path("containers.conf"),
      `[containers]\n${limits}\n[network]\n${network}\n[engine]\nlock_type = "file"\n`,
    );
    writeFileSync(this.#path("registries.conf"), '[[registry]]\nlocation = "127.0.0.1"\ninsecure = true\n');
    const ranges = [[{ subnet: `${this.#subnet}.0/24` }]];
    const ipam = { type: "host-local", dataDir: this.#path("addresses"), ranges };
    const plugins = [
      { type: "bridge", bridge: this.#bridge, ipam },
      { type: "portmap", capabilities: { portMappings: true } },
    ];
    writeFileSync(
      this.#path("networks/test.conflist"),
      JSON.stringify({ cniVersion: "0.4.0", name: this.#bridge, plugins }),
    );
  }
}

function flagsOf(options: Readonly<Record<string, string | boolean>>): string[] {
  return Object.entries(options).map(([name, value]) => `--${name}=${value}`);
}
