import { lookup } from "node:dns/promises";
import { err, failure, ok, type Result, type TimerHandle } from "#core/base";
import { isReachable, type Member } from "#core/gossip";
import { joinAddress, splitAddress } from "#server/peers";
import type { MembershipPorts } from "./ports.ts";
import { POLLED_SERVERS_MAX } from "./reports.ts";

const DEFAULT_PORT = 4648;
const RETRY_FIRST_MS = 250;
const RETRY_LONGEST_MS = 30_000;
const HINT = "check that the addresses name the gossip ports of running servers";

export interface Joined {
  readonly count: number;
  readonly errors: readonly string[];
}

/** Joins the servers that the configuration names, and those that this server knew before it restarted. */
export class Joining {
  readonly #ports: MembershipPorts;
  #timer: TimerHandle | undefined;
  #isStopped = false;

  constructor(ports: MembershipPorts) {
    this.#ports = ports;
  }

  async start(): Promise<Result<void>> {
    const { options, file } = this.#ports;
    const { count, errors } = await this.join(options.startJoin, true);
    if (count === 0 && errors.length > 0)
      return err("unavailable", errors.join("; "), { hint: `${HINT}, or use retry_join, which keeps trying` });
    const addresses = new Set([...options.retryJoin, ...(file.record.gossipAddresses ?? [])]);
    if (addresses.size > 0) void this.#retry([...addresses], 0);
    return ok(undefined);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  async join(entries: readonly string[], isConfigured = false): Promise<Joined> {
    const { expandAddress = (address: string) => Promise.resolve(ok([address])) } = this.#ports;
    const expanded = await Promise.all(entries.map((entry) => expandAddress(entry, isConfigured)));
    const { count, errors } = await this.#joinAll(expanded.flatMap((each) => (each.ok ? each.value : [])));
    const failures = expanded.flatMap((each) => (each.ok ? [] : [each.failure]));
    return { count, errors: [...failures.map(({ message, hint }) => `${message} (${hint})`), ...errors] };
  }

  async #joinAll(addresses: readonly string[]): Promise<Joined> {
    const targets = (await Promise.all(addresses.map(resolve))).flat();
    const results = await Promise.all(targets.map((target) => this.#joinPools(target)));
    const errors = results.flatMap((result, position) =>
      result.ok ? [] : [`failed to join ${targets[position]}: ${result.failure.message}`],
    );
    return { count: targets.length - errors.length, errors };
  }

  /** Stores the addresses of the other servers for the next start. */
  remember(): void {
    if (this.#isStopped || this.#others.length === 0) return;
    const staying = this.#others.filter(({ state }) => state !== "left").slice(0, POLLED_SERVERS_MAX);
    this.#ports.file.remember({ gossipAddresses: staying.map(({ address }) => address).sort() });
  }

  /**
   * Joins through both pools and succeeds if either join does. A server of another region accepts only the WAN pool,
   * and a server of an older release has only the pool of the region.
   */
  async #joinPools(address: string): Promise<Result<void>> {
    const { pool, wan } = this.#ports;
    if (!wan) return pool.join(address);
    const [inRegion, inWan] = await Promise.all([pool.join(address), wan.join(address)]);
    return inWan.ok ? inWan : inRegion;
  }

  get #others(): Member[] {
    return this.#ports.pool.members.filter(({ name }) => name !== this.#ports.options.name);
  }

  /**
   * Repeats the join until another server is reachable and the region has a leader. One successful join is not enough,
   * because the list may name this server itself, or another one that is also still looking for the cluster.
   */
  async #retry(addresses: readonly string[], retries: number): Promise<void> {
    const { options, consensus, logger, timers, stop, wan } = this.#ports;
    const reason = (await this.join(addresses, true)).errors.join("; ");
    const isAlone = !this.#others.some(isReachable) && !wan?.servers.some((server) => server.isReachable);
    if (this.#isStopped) return;
    if (!isAlone && consensus.leadership.leader !== undefined)
      return wan && reason !== "" ? this.#retrySilent(options.retryJoin, 0) : undefined;
    if (isAlone && options.retriesMax > 0 && retries >= options.retriesMax)
      return stop(failure("unavailable", `no server was found in ${retries} retries: ${reason}`, { hint: HINT }));
    if (isAlone && reason !== "") logger.log("warn", "no other server was found yet", { reason });
    // If the number of retries is limited, short delays would use them up too early.
    const firstMs = options.retriesMax > 0 ? RETRY_LONGEST_MS : RETRY_FIRST_MS;
    const delayMs = options.retryIntervalMs ?? Math.min(RETRY_LONGEST_MS, firstMs * 2 ** retries);
    this.#timer = timers.after(delayMs, () => void this.#retry(addresses, retries + 1));
  }

  /** Keeps trying each address until it has answered once, because it may be the only link to another region. */
  async #retrySilent(addresses: readonly string[], retries: number): Promise<void> {
    const joined = await Promise.all(addresses.map((address) => this.join([address], true)));
    const silent = addresses.filter((_, position) => joined[position]?.count === 0);
    if (this.#isStopped || silent.length === 0) return;
    const { options, timers } = this.#ports;
    const delayMs = options.retryIntervalMs ?? Math.min(RETRY_LONGEST_MS, RETRY_FIRST_MS * 2 ** retries);
    this.#timer = timers.after(delayMs, () => void this.#retrySilent(silent, retries + 1));
  }
}

/** Resolves a host name to all its addresses. If that fails, the name is kept, and connecting reports the error. */
async function resolve(address: string): Promise<string[]> {
  const { host, port } = splitAddress(address, DEFAULT_PORT);
  const found = await lookup(host, { all: true }).catch(() => [{ address: host }]);
  return found.map((each) => joinAddress(each.address, port));
}
