import type { Result, TimerHandle } from "#core/base";
import { isReachable, type Member, wanProfile } from "#core/gossip";
import type { ClusterFile } from "./cluster-file.ts";
import { GossipPool, type GossipPort, type PoolOptions, type PoolPorts, rpcAddressOf } from "./gossip-pool.ts";
import { GossipSockets } from "./gossip-sockets.ts";

/** The maximum number of servers of other regions that are remembered across a restart. */
const REMEMBERED_MAX = 128;
/** The interval at which the two pools are compared, and at which a failed server of the WAN pool is contacted. */
const REPAIR_MS = 5000;

interface Own extends Pick<PoolOptions, "name" | "address" | "tags" | "keys"> {
  readonly region: string;
  readonly hasAccessControl: boolean;
}

type WanPorts = PoolPorts & { readonly file: Pick<ClusterFile, "record" | "remember"> };

/** Creates the pool of the region and the pool of all regions, which share the gossip port. */
export function openPools(own: Own, ports: WanPorts): { readonly pool: GossipPool; readonly wan: Wan } {
  const shared = { ...ports, sockets: sharedPort(ports.sockets ?? new GossipSockets(ports.timers)) };
  const pool = new GossipPool({ ...own, label: own.region }, shared);
  return { pool, wan: new Wan(own, pool, shared) };
}

/** The servers of the other regions. See docs/decisions/0120-regions-gossip-in-a-second-pool.md. */
export class Wan {
  /** The pool of all servers, including those of this region. */
  readonly pool: GossipPool;
  readonly #region: string;
  readonly #regionPool: GossipPool;
  readonly #ports: WanPorts;
  #timer: TimerHandle | undefined;
  #isRunning = false;

  constructor(own: Own, regionPool: GossipPool, ports: WanPorts) {
    const remembered = ports.file.record.wanMembers ?? [];
    const sinceMs = ports.clock.monotonicMs();
    const known = remembered.map((member): Member => ({ ...member, incarnation: 0, state: "failed", sinceMs }));
    const label = own.hasAccessControl ? "* with ACL" : "* without ACL";
    const profile = { ...wanProfile, reconnectIntervalMs: REPAIR_MS };
    const isLogged = (member: Member): boolean => !this.#isOfRegion(member);
    this.pool = new GossipPool({ ...own, label, profile, known, isLogged }, ports);
    this.#region = own.region;
    this.#regionPool = regionPool;
    this.#ports = ports;
  }

  get members(): Member[] {
    return this.pool.members.filter((member) => !this.#isOfRegion(member));
  }

  /** The servers that have not left, with their RPC addresses. */
  get servers(): { readonly region: string; readonly address: string; readonly isReachable: boolean }[] {
    return this.#staying.map((member) => ({
      region: member.tags["region"] ?? "",
      address: rpcAddressOf(member),
      isReachable: isReachable(member),
    }));
  }

  /** Call this once the pool of the region listens. */
  async start({ host, port }: { readonly host: string; readonly port: number }): Promise<void> {
    await this.pool.listen(host, port);
    this.#isRunning = true;
    for (const { address } of this.members) void this.join(address);
    this.#repairLater();
  }

  /**
   * Joins a server of any region. Servers of this region that are discovered that way are then joined in the region's
   * pool too.
   */
  async join(address: string): Promise<Result<void>> {
    const joined = await this.pool.join(address);
    if (joined.ok) await this.#joinMissing(this.pool, this.#regionPool, address);
    return joined;
  }

  /** Stores the servers for the next start. */
  remember(): void {
    const { file } = this.#ports;
    const members = this.#staying.slice(0, REMEMBERED_MAX).map(({ name, address, tags }) => ({ name, address, tags }));
    if (this.#isRunning && (members.length > 0 || file.record.wanMembers)) file.remember({ wanMembers: members });
  }

  leave(): void {
    this.#stop();
    this.pool.leave();
  }

  close(): void {
    this.#stop();
    this.pool.close();
  }

  get #staying(): Member[] {
    return this.members.filter(({ state }) => state !== "left");
  }

  #isOfRegion({ tags }: Member): boolean {
    return tags["region"] === this.#region;
  }

  #stop(): void {
    this.#isRunning = false;
    this.#timer?.cancel();
  }

  #repairLater(): void {
    this.#timer = this.#ports.timers.after(REPAIR_MS, () => {
      void this.#joinMissing(this.pool, this.#regionPool);
      void this.#joinMissing(this.#regionPool, this.pool);
      this.#repairLater();
    });
  }

  /** Lets `target` join the servers of this region that only `source` knows, except the one at `skippedAddress`. */
  async #joinMissing(source: GossipPool, target: GossipPool, skippedAddress?: string): Promise<void> {
    const known = new Set(target.members.map(({ name }) => name));
    const missing = source.members.filter(
      (member) => this.#isOfRegion(member) && isReachable(member) && !known.has(member.name),
    );
    const addresses = missing.map(({ address }) => address).filter((address) => address !== skippedAddress);
    await Promise.all(addresses.map((address) => target.join(address)));
  }
}

/** Lets several pools listen on one port. Each pool receives all messages and drops those with another label. */
function sharedPort(sockets: GossipPort): GossipPort {
  const listeners: Parameters<GossipPort["listen"]>[2][] = [];
  let bound: Promise<Result<void>> | undefined;
  return {
    listen(host, port, listener) {
      listeners.push(listener);
      bound ??= sockets.listen(host, port, {
        packet(from, bytes) {
          for (const each of listeners) each.packet(from, bytes);
        },
        request: (bytes) => listeners.map((each) => each.request(bytes)).find((answer) => answer !== undefined),
      });
      return bound;
    },
    send: (to, bytes) => sockets.send(to, bytes),
    exchange: (to, bytes) => sockets.exchange(to, bytes),
    close: () => sockets.close(),
  };
}
