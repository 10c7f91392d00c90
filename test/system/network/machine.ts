import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { createServer, type Server, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import {
  type AgentPorts,
  AgentProcess,
  type AllocRow,
  freePorts,
  killStrays,
  rootComponents,
  scriptJob,
  until,
} from "#test/support";

export const PLUGINS = "/usr/lib/cni";
export const canRun = rootComponents(`${PLUGINS}/bridge`, "/usr/sbin/iptables", "/bin/busybox");

/**
 * Sets up a machine with two networks, and a neighbour that is in both, at 10.1.0.2 and 10.2.0.2. Forwarding is denied
 * by default, as on a Docker host.
 */
const BOOT = `set -e
mount -t tmpfs run /run
[ -e /etc/resolv.conf ] || install -D /dev/null "$(readlink -m /etc/resolv.conf)"
cat /proc/sys/kernel/random/uuid >/run/boot_id
mount --bind /run/boot_id /proc/sys/kernel/random/boot_id
echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad
ip link set lo up
ip netns add neighbour
for n in 1 2; do
  ip link add wire$n up type veth peer name wire$n netns neighbour
  ip address add 10.$n.0.1/24 dev wire$n
  ip -n neighbour address add 10.$n.0.2/24 dev wire$n
  ip -n neighbour link set wire$n up
done
iptables -P FORWARD DROP
echo booted
exec cat`;

/** Lists namespaces, interfaces, records, reserved addresses, and rules and chains that belong to single allocations. */
const TRACES = `ls /run/netns | grep -v neighbour
ip -o link | grep -o 'veth[0-9a-f]*'
ls /run/drover-networks
find /run/cni "$0/addresses" -type f ! -name lock ! -name 'last_reserved*'
{ iptables-save; ip6tables-save; } | grep -E 'CNI-(DN-)?[0-9a-f]{20}|/32|/128'
true`;

export interface NetworkAlloc extends AllocRow {
  readonly NetworkStatus: { InterfaceName: string; Address: string; AddressIPv6: string };
  readonly AllocatedResources: { Shared: { Ports: { Value: number; HostIP: string }[] } };
}

/** An agent with its own network namespace and its own /run. Nothing that it does changes the network of the real machine. */
export class Machine {
  readonly folder = mkdtempSync(join(tmpdir(), "drover-network-"));
  agent!: AgentProcess;
  #ports!: AgentPorts;
  #holder!: ChildProcess;
  readonly #relays: Server[] = [];

  /**
   * Boots the machine and starts its agent. `client` is added to the client block, and `plugins` follows that block. If
   * `plugins` is a function, it is called after the boot, so that it can start other programs on the machine.
   */
  async start(client = "", plugins: string | (() => Promise<string>) = ""): Promise<void> {
    for (const name of ["cni", "plugins"]) mkdirSync(this.path(name), { recursive: true });
    const cni = `cni_config_dir = "${this.path("cni")}"\ncni_path = "${this.path("plugins")}:${PLUGINS}"`;
    const blocks = [
      "server { enabled = true }",
      `client {\nenabled = true\nnetwork_interface = "wire1"\ngc_disk_usage_threshold = 100\n${cni}\n${client}\n}`,
      'plugin "raw_exec" {\nconfig { enabled = true }\n}',
    ];
    this.#ports = await freePorts();
    await this.#boot();
    const more = typeof plugins === "string" ? plugins : await plugins();
    writeFileSync(this.path("agent.hcl"), [...blocks, more].join("\n"));
    this.relay(this.#ports.http);
    await this.startAgent();
  }

  async startAgent(): Promise<void> {
    const args = ["-config", this.path("agent.hcl"), "-data-dir", this.path("data")];
    this.agent = await AgentProcess.start(args, this.folder, this.#ports, "node", this.wrapper);
  }

  /** The prefix that makes a command run on this machine. */
  get wrapper(): string[] {
    return ["nsenter", ...this.#entry];
  }

  /** Simulates a reboot. All processes, the kernel state and /run are lost, and the disk is kept. */
  async reboot(): Promise<void> {
    await this.#powerOff();
    await this.#boot();
    await this.startAgent();
  }

  async stop(): Promise<void> {
    await this.#powerOff();
    for (const relay of this.#relays) relay.close();
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 5 });
  }

  path(name: string): string {
    return join(this.folder, name);
  }

  async shell(script: string): Promise<string> {
    return (await promisify(execFile)("nsenter", [...this.#entry, "sh", "-c", script, this.folder])).stdout.trim();
  }

  /**
   * Fetches a page from inside the machine, or from inside a named network namespace. Returns undefined if that fails.
   */
  get(address: string, namespace?: string): Promise<string | undefined> {
    const from = namespace === undefined ? "" : `ip netns exec ${namespace}`;
    return this.shell(`${from} timeout 5 busybox wget -Y off -qO- 'http://${address}/'`).catch(() => undefined);
  }

  page(address: string, namespace?: string): Promise<string> {
    return until(`${address} answers`, () => this.get(address, namespace));
  }

  async traces(): Promise<string[]> {
    return (await this.shell(TRACES)).split("\n").filter(Boolean);
  }

  /**
   * Writes the configuration of the network `cni/NAME`. Its addresses are reserved on disk, so a reboot does not free
   * them.
   */
  addNetwork(name: string, subnet: string, more: object = {}): void {
    const ipam = { type: "host-local", subnet, dataDir: this.path("addresses") };
    const plugins = [{ type: "bridge", bridge: name, isGateway: true, ipMasq: true, ipam, ...more }];
    writeFileSync(this.path(`cni/${name}.conflist`), JSON.stringify({ cniVersion: "1.0.0", name, plugins }));
  }

  /** Registers a job with a web server on the port `http`. Its page is the output of `script`. */
  async serve(id: string, network: object, script = `echo ${id}`, group: object = {}): Promise<void> {
    const command = `{ ${script}; } >local/index.html; exec busybox httpd -f -p $NOMAD_PORT_http -h $NOMAD_TASK_DIR`;
    const Networks = [{ DynamicPorts: [{ Label: "http", To: 80 }], ...network }];
    const ReschedulePolicy = { Attempts: 0, Unlimited: false };
    await this.agent.call("/v1/jobs", scriptJob(id, command, { group: { Networks, ReschedulePolicy, ...group } }));
  }

  allocation(jobId: string, status = "running"): Promise<NetworkAlloc> {
    return until(`${jobId} is ${status}`, async () => {
      const [found] = await this.agent.call<AllocRow[]>(`/v1/job/${jobId}/allocations`);
      if (found?.ClientStatus === status) return this.agent.call<NetworkAlloc>(`/v1/allocation/${found.ID}`);
      if (found?.ClientStatus === "failed") throw new Error(JSON.stringify(found.TaskStates));
      return undefined;
    });
  }

  async stopJobs(): Promise<void> {
    for (const { ID } of await this.agent.call<{ ID: string }[]>("/v1/jobs"))
      await this.agent.call(`/v1/job/${ID}`, undefined, "DELETE");
  }

  get #entry(): string[] {
    return ["--target", String(this.#holder.pid), "--net", "--mount"];
  }

  async #boot(): Promise<void> {
    const holder = spawn("unshare", ["--net", "--mount", "sh", "-c", BOOT], { stdio: ["pipe", "pipe", "inherit"] });
    this.#holder = holder;
    await once(holder.stdout, "data");
  }

  async #powerOff(): Promise<void> {
    // There is no agent if its start has failed.
    await this.agent?.kill();
    // The command lines of the supervisor and of many tasks do not show that they belong to this machine.
    const networks = networksOf(this.#holder);
    await until("the processes of the machine have exited", () => killAllIn(networks, this.#holder) === 0);
    killStrays(this.folder);
    this.#holder.kill("SIGKILL");
  }

  #isListening(port: number): boolean {
    const listener = `:${port.toString(16).toUpperCase()} 00000000:0000 0A`;
    return !this.#holder.killed && readFileSync(`/proc/${this.#holder.pid}/net/tcp`, "utf8").includes(listener);
  }

  /** Makes an HTTP server of the machine available on the same port of the real loopback interface. */
  relay(http: number): void {
    const relay = (socket: Socket): void => {
      // Refuse the connection until the server listens. A relay process for each poll would slow down its start.
      if (!this.#isListening(http)) return void socket.destroy();
      const child = spawn("nsenter", [...this.#entry, "busybox", "nc", "127.0.0.1", String(http)]);
      socket.pipe(child.stdin).on("error", () => {});
      child.stdout.pipe(socket);
      child.once("close", () => socket.destroySoon());
      socket.once("close", () => child.kill());
    };
    // Wait for the request before deciding, because the first `fetch` of a process can hang if its connection closes
    // before the request is sent.
    const accept = (socket: Socket) => socket.on("error", () => {}).once("readable", () => relay(socket));
    this.#relays.push(createServer(accept).listen(http, "127.0.0.1"));
  }
}

/** Returns the inodes of the network namespaces of a machine: its own, and those that it has created for allocations. */
function networksOf({ pid }: ChildProcess): Set<number> {
  const named = `/proc/${pid}/root/run/netns`;
  const paths = [`/proc/${pid}/ns/net`, ...readdirSync(named).map((name) => join(named, name))];
  const networks = new Set(paths.flatMap((path) => statSync(path, { throwIfNoEntry: false })?.ino ?? []));
  if (networks.has(statSync("/proc/self/ns/net").ino)) throw new Error("the machine has no network of its own");
  return networks;
}

/** Kills the processes in these network namespaces except one, and returns their number. */
function killAllIn(networks: ReadonlySet<number>, spared: ChildProcess): number {
  return readdirSync("/proc")
    .map(Number)
    .filter((pid) => {
      try {
        return pid !== spared.pid && networks.has(statSync(`/proc/${pid}/ns/net`).ino) && process.kill(pid, "SIGKILL");
      } catch {
        // The entry is not a process, or the process has exited in the meantime.
        return false;
      }
    }).length;
}

export function hostAddress({ AllocatedResources }: NetworkAlloc): string {
  const [port] = AllocatedResources.Shared.Ports;
  return `${port?.HostIP}:${port?.Value}`;
}
