import { type ChildProcess, spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { runProgram } from "./programs.ts";
import type { AgentPlace } from "./server-region.ts";

const PORTS = { http: 4646, rpc: 4647, serf: 4648 };
const CLAIM_ATTEMPTS_MAX = 20;
/** Both ends of the slow wire have this hardware address, so that each accepts the frames of the other without ARP. */
const WIRE_ADDRESS = "02:00:00:00:00:01";

/** The packets from one host to another. */
export interface Link {
  readonly from: string;
  readonly to: string;
}

export interface Cut extends Link {
  /**
   * Whether to cut only the connections that `from` opens, so that the connections that `to` opens still work. Without
   * this flag, all packets in one direction are dropped, which stalls TCP in both directions.
   */
  readonly sparesReplies?: boolean;
}

/**
 * Network namespaces that are connected through a router, which has a namespace too. The firewall of the machine is not
 * changed. The namespaces have no names, so the kernel removes them with their last process.
 */
export class Network {
  /** These processes exit when their input ends. */
  readonly #holders: ChildProcess[] = [];
  #router = 0;
  #subnet = 0;
  #places = 0;

  async open(): Promise<void> {
    this.#router = await this.#newNamespace();
    await runProgram([...inside(this.#router), "tee", "/proc/sys/net/ipv4/ip_forward"], "1");
    await this.#connect([], await this.#claimSubnet(), 0);
  }

  async addPlace(): Promise<AgentPlace> {
    const number = ++this.#places;
    const wrapper = inside(await this.#newNamespace());
    await ip(wrapper, ["link set lo up", this.#linkCommand("eth0", number)]);
    return { wrapper, ports: { ...PORTS, host: await this.#connect(wrapper, "eth0", number) } };
  }

  /**
   * Delays the packets of these links. Call it only once. Not every kernel has netem, so the router sends the packets
   * through the program `wirefilter`, and routes them again when they return.
   */
  async delay(links: readonly Link[], delayMs: number): Promise<void> {
    const router = inside(this.#router);
    const ends = ["slow-in", "slow-out"].flatMap((device) => [
      `tuntap add ${device} mode tap`,
      `link set ${device} address ${WIRE_ADDRESS} arp off up`,
    ]);
    const rules = links.map(({ from, to }) => `rule add priority 2 from ${from} to ${to} table 1`);
    const returning = "rule add priority 1 iif slow-out table main";
    await ip(router, [...ends, "route add default dev slow-in table 1", returning, ...rules]);
    // The router would otherwise drop the returning packets, because it expects their senders at another interface.
    const filters = ["all", "slow-out"].map((device) => `/proc/sys/net/ipv4/conf/${device}/rp_filter`);
    await runProgram([...router, "tee", ...filters], "0");
    const wire = `vde_plug tap://slow-in | wirefilter --delay ${delayMs} | vde_plug tap://slow-out`;
    const [program, ...args] = [...router, "sh", "-c", wire];
    this.#holders.push(spawn(program, args, { stdio: ["pipe", "ignore", "ignore"] }));
  }

  /** Replaces all earlier cuts in one step. The router drops the packets silently. */
  cut(cuts: readonly Cut[]): Promise<void> {
    const rules = cuts.map(({ from, to, sparesReplies }) => {
      const ports = sparesReplies ? `th dport ${PORTS.rpc}-${PORTS.serf}` : "";
      return `add rule ip cuts passing ip saddr ${from} ip daddr ${to} ${ports} drop`;
    });
    const chain = "add chain ip cuts passing { type filter hook forward priority 0; }";
    const commands = ["add table ip cuts", chain, "flush table ip cuts", ...rules];
    return runProgram([...inside(this.#router), "nft", commands.join("; ")]);
  }

  heal(): Promise<void> {
    return this.cut([]);
  }

  close(): void {
    for (const holder of this.#holders) holder.stdin?.destroy();
  }

  /** Returns the id of a process that keeps a new namespace alive, at most until this process exits. */
  async #newNamespace(): Promise<number> {
    const holder = spawn("unshare", ["--net", "sh", "-c", "echo; exec cat"], { stdio: ["pipe", "pipe", "inherit"] });
    this.#holders.push(holder);
    await once(holder.stdout, "readable");
    if (holder.stdout.read() === null) throw new Error("unshare could not create a network namespace");
    return holder.pid as number;
  }

  /**
   * Picks a free subnet, and returns the name of its interface. The name contains the subnet number, so the kernel
   * refuses to create the interface if another trial uses that subnet.
   */
  async #claimSubnet(): Promise<string> {
    for (let attempt = 1; ; attempt++) {
      this.#subnet = randomInt(256);
      const device = `drover-soak${this.#subnet}`;
      try {
        await ip([], [this.#linkCommand(device, 0)]);
        return device;
      } catch (error) {
        if (attempt === CLAIM_ATTEMPTS_MAX) throw error;
      }
    }
  }

  #linkCommand(device: string, number: number): string {
    return `link add ${device} type veth peer name port${number} netns ${this.#router}`;
  }

  async #connect(wrapper: readonly string[], device: string, number: number): Promise<string> {
    // RFC 2544 reserves these addresses for tests.
    const prefix = `198.19.${this.#subnet}`;
    const [gateway, host] = [`${prefix}.${number * 4 + 1}`, `${prefix}.${number * 4 + 2}`];
    await ip(inside(this.#router), [`address add ${gateway}/30 dev port${number}`, `link set port${number} up`]);
    const route = `route add ${prefix}.0/24 via ${gateway}`;
    await ip(wrapper, [`address add ${host}/30 dev ${device}`, `link set ${device} up`, route]);
    return host;
  }
}

function inside(pid: number): string[] {
  return ["nsenter", `--net=/proc/${pid}/ns/net`];
}

function ip(wrapper: readonly string[], commands: readonly string[]): Promise<void> {
  return runProgram([...wrapper, "ip", "-batch", "-"], `${commands.join("\n")}\n`);
}
