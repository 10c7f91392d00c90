import { createHash } from "node:crypto";
import { rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { err, failureOf, type Logger, ok, type Result, type TimerHandle, type Timers } from "#core/base";
import type { Redirection } from "#core/connect";
import type { AllocNetworkStatus, Node } from "#core/model";
import { type Driver, type NodePort, portsOverlap, refuseProtectedPorts, type TaskPort } from "#client/driver/contract";
import { Queues } from "#client/waiting";
import { Attachment, type NetworkPlan } from "./attachment.ts";
import { bridgeRules } from "./bridge.ts";
import { namesIn, readCatalog } from "./catalog.ts";
import { addressArgIn, mappedPorts, type PortMapping } from "./cni.ts";
import { checkedConfig, type NetworkConfig } from "./config.ts";
import { NetworkFingerprint, withModes } from "./fingerprint.ts";
import { refusePortsInUse } from "./listeners.ts";
import { isLoopback } from "./name-files.ts";
import { redirect } from "./redirect.ts";

const RECORDS = "/run/drover-networks";
const CHECK_INTERVAL_MS = 5_000;
/**
 * The maximum number of mapped ports. The portmap plugin runs iptables a dozen times for each port, and other
 * allocations wait in the meantime.
 */
const PORTS_MAX = 128;

interface NetworksOptions {
  readonly config: NetworkConfig;
  readonly stateDirectory: string;
  readonly drivers: ReadonlyMap<string, Driver>;
  readonly timers: Timers;
  readonly logger: Logger;
}

interface NetworkRequest extends Pick<NetworkPlan, "allocId" | "hostname" | "driver" | "args"> {
  readonly mode: string;
  readonly ports: readonly TaskPort[];
}

interface Watcher {
  /** Whether the allocation has tasks that run or that will run. */
  isLive(allocId: string): boolean;
  /** Called when the result of `describe` has changed. */
  changed(): void;
}

/** The networks of the allocations of one node. */
export class Networks {
  readonly #options: NetworksOptions;
  readonly #fingerprint: NetworkFingerprint;
  /** The names of this node's records begin with this prefix, because several agents may share a machine. */
  readonly #prefix: string;
  readonly #work = new Queues();
  /** The allocations that have a record. Those whose network is incomplete have no status. */
  readonly #known = new Map<string, AllocNetworkStatus | undefined>();
  /** The ports that may still be forwarded to each of these allocations. */
  readonly #mapped = new Map<string, readonly NodePort[]>();
  #attributes: Readonly<Record<string, string>> = {};
  #warnings: readonly string[] = [];
  #timer: TimerHandle | undefined;
  #isStopped = false;

  constructor(options: NetworksOptions) {
    this.#options = options;
    this.#fingerprint = new NetworkFingerprint(options.config.cniPath);
    this.#prefix = `${createHash("sha256").update(resolve(options.stateDirectory)).digest("hex").slice(0, 12)}-`;
    for (const name of namesIn(RECORDS).filter((each) => each.startsWith(this.#prefix))) {
      const found = Attachment.find(join(RECORDS, name));
      const allocId = name.slice(this.#prefix.length);
      if (found) this.#mapped.set(allocId, found.mappedPorts);
      this.#known.set(allocId, found?.isIntact ? found.status : undefined);
    }
  }

  static async open(options: NetworksOptions): Promise<Result<Networks>> {
    const config = checkedConfig(options.config);
    if (!config.ok) return config;
    const networks = new Networks({ ...options, config: config.value });
    await networks.#examine();
    return ok(networks);
  }

  describe(node: Node): Node {
    return withModes(node, this.#attributes);
  }

  statusOf(allocId: string): AllocNetworkStatus | undefined {
    return this.#known.get(allocId);
  }

  /** Finds another allocation to which the node forwards one of these ports. */
  rivalOf(
    allocId: string,
    ports: readonly TaskPort[],
  ): { readonly allocId: string; readonly port: number } | undefined {
    const wanted = ports.map(({ hostIp, hostPort }) => ({ address: hostIp, port: hostPort }));
    const numbers = new Set(wanted.map(({ port }) => port));
    const isWanted = (held: NodePort): boolean =>
      numbers.has(held.port) && wanted.some((each) => portsOverlap(held, each));
    for (const [other, mapped] of this.#mapped) {
      const found = other !== allocId && mapped.find(isWanted);
      if (found) return { allocId: other, port: found.port };
    }
    return undefined;
  }

  plan({ mode, ports, ...request }: NetworkRequest): Result<NetworkPlan> {
    const { config } = this.#options;
    const refused = config.allowsAddressArgs ? undefined : addressArgIn(request.args);
    if (refused !== undefined)
      return err(
        "invalid",
        `the cni argument ${refused} is not allowed on this node; see cni_allow_address_args in the agent's client block`,
      );
    const network = readCatalog(config).modes.get(mode);
    if (network === undefined) return err("unavailable", `no file in ${config.cniConfigDirectory} describes it`);
    if (!network.ok) return network;
    if (ports.length > PORTS_MAX)
      return err("invalid", `at most ${PORTS_MAX} ports can be mapped; use mode "host" for more`);
    return ok({
      ...request,
      folder: this.#folderOf(request.allocId),
      cniPath: config.cniPath,
      network: network.value,
      portMappings: ports.flatMap((port) => mappingsOf(port, config)),
      sharedRules: mode === "bridge" ? bridgeRules(config) : [],
    });
  }

  /**
   * Creates the network of an allocation. A working network is kept, because tasks may still use it even if the agent
   * has lost its state.
   */
  create(plan: NetworkPlan, signal: AbortSignal): Promise<Result<AllocNetworkStatus>> {
    return this.#work.run(plan.allocId, async () => {
      const found = Attachment.find(plan.folder);
      if (found?.isIntact) return ok(found.status);
      const removed = found ? await this.#remove(plan.allocId, found) : ok(undefined);
      if (!removed.ok) return removed;
      const ports = mappedPorts(plan);
      const refused =
        refuseProtectedPorts(ports, this.#options.config.protectedPorts) ?? (await refusePortsInUse(ports));
      if (refused) return refused;
      const attachment = Attachment.of(plan);
      this.#known.set(plan.allocId, undefined);
      this.#mapped.set(plan.allocId, ports);
      const created = await attachment.create(this.#options.drivers, signal);
      if (!created.ok) return created;
      this.#known.set(plan.allocId, attachment.status);
      return ok(attachment.status);
    });
  }

  redirect(allocId: string, wanted: Redirection): Promise<Result<unknown>> {
    return this.#work.run(allocId, () => redirect(allocId, this.#folderOf(allocId), wanted));
  }

  remove(plan: NetworkPlan): Promise<Result<void>> {
    return this.#work.run(plan.allocId, () => this.#remove(plan.allocId, Attachment.of(plan)));
  }

  /** Regularly looks for new plugins and configurations, and removes networks that no allocation uses. */
  watch(watcher: Watcher, delayMs = 0, lastProblem = ""): void {
    if (this.#isStopped) return;
    this.#timer = this.#options.timers.after(delayMs, () => {
      void this.#check(watcher)
        .then(() => "")
        .catch((thrown: unknown) => `cannot check the networks: ${failureOf(thrown).message}`)
        .then((problem) => {
          if (problem !== "" && problem !== lastProblem) this.#warn(problem);
          this.watch(watcher, CHECK_INTERVAL_MS, problem);
        });
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  async #check(watcher: Watcher): Promise<void> {
    const before = JSON.stringify(this.#attributes);
    await this.#examine();
    if (!this.#isStopped && JSON.stringify(this.#attributes) !== before) watcher.changed();
    for (const allocId of this.#known.keys()) {
      if (this.#isStopped || watcher.isLive(allocId) || this.#work.isBusy(allocId)) continue;
      const removed = await this.#work.run(allocId, () =>
        this.#remove(allocId, Attachment.find(this.#folderOf(allocId))),
      );
      if (!removed.ok) this.#warn(`cannot remove the network of ${allocId} yet: ${removed.failure.message}`);
    }
  }

  async #examine(): Promise<void> {
    const catalog = readCatalog(this.#options.config);
    for (const warning of catalog.warnings) if (!this.#warnings.includes(warning)) this.#warn(warning);
    this.#warnings = catalog.warnings;
    this.#attributes = await this.#fingerprint.attributes(catalog);
  }

  async #remove(allocId: string, attachment: Attachment | undefined): Promise<Result<void>> {
    this.#known.set(allocId, undefined);
    // If a folder has no record, the agent was killed right after creating it, so there is nothing else to remove.
    if (attachment === undefined) rmSync(this.#folderOf(allocId), { recursive: true, force: true });
    const removed = (await attachment?.remove(this.#options.drivers, this.#options.logger)) ?? ok(undefined);
    if (!removed.ok) return removed;
    this.#known.delete(allocId);
    this.#mapped.delete(allocId);
    return removed;
  }

  #folderOf(allocId: string): string {
    return join(RECORDS, this.#prefix + allocId);
  }

  #warn(message: string): void {
    this.#options.logger.log("warn", message);
  }
}

/**
 * Maps a port for TCP and UDP. A port on loopback is never opened to other machines, so that the tasks of a `-dev`
 * agent stay private.
 */
function mappingsOf({ hostIp, hostPort, to }: TaskPort, { mapsAllAddresses }: NetworkConfig): PortMapping[] {
  const address = mapsAllAddresses && !isLoopback(hostIp) ? "" : hostIp;
  return ["tcp", "udp"].map((protocol) => ({ hostPort, containerPort: to, protocol, hostIP: address }));
}
