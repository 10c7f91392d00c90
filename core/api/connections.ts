import { type Failure, failure } from "#core/base";
import { CallerQuota } from "./caller-quota.ts";

/** The maximum number of connections beyond the limit that are accepted just to tell the caller why it is refused. */
const TOLD_MAX = 16;
/** Further connections for addresses that have few, so that an operator gets in while a few addresses hold the rest. */
const PORT_RESERVE = { each: 8, all: 512 };

/** The part of a socket that is needed to count connections. */
export interface CallerSocket {
  readonly remoteAddress?: string | undefined;
  /** Only a TCP connection has this. Tunnels and the sockets of tasks do not take up room on the port. */
  readonly localPort?: number | undefined;
  destroy(): unknown;
  on(event: "close", listener: () => void): unknown;
}

/** Counts the open connections from each address and refuses those beyond a limit. */
export class Connections {
  /** The number of connections that the listener must accept, including the reserve. */
  readonly listenerMax: number;
  readonly #portQuota: CallerQuota;
  readonly #quota: CallerQuota;
  readonly #max: number;
  readonly #refused = new WeakSet<CallerSocket>();

  /** `max` is the limit of one address, or 0 if there is none. `portMax` is that of all addresses together. */
  constructor(max: number, portMax: number) {
    this.listenerMax = portMax + PORT_RESERVE.all;
    this.#portQuota = new CallerQuota(portMax, portMax, PORT_RESERVE);
    this.#max = max === 0 ? Number.POSITIVE_INFINITY : max;
    this.#quota = new CallerQuota(this.#max + TOLD_MAX);
  }

  opened(socket: CallerSocket): void {
    const caller = callerOf(socket);
    if (!this.#quota.take(caller)) return void socket.destroy();
    if (this.#quota.held(caller) > this.#max) this.#refused.add(socket);
    socket.on("close", () => this.#quota.release(caller));
    if (socket.localPort === undefined) return;
    if (this.#portQuota.take(caller)) socket.on("close", () => this.#portQuota.release(caller));
    else socket.destroy();
  }

  /** Returns the reason to refuse every request on this connection, or undefined if it is within the limit. */
  refusalOf(socket: CallerSocket): Failure | undefined {
    if (!this.#refused.has(socket)) return undefined;
    return failure("too_many", `this address has ${this.#max} connections open`, {
      field: "limits.http_max_conns_per_client",
      hint: "close some of them, or raise limits.http_max_conns_per_client in the agent's configuration",
    });
  }
}

/** The shares among which a client divides the callers of its API. */
export const callerShares = ["1", "2", "3", "4"] as const;
const agentShares = ["node", "tasks", ...callerShares] as const;
/**
 * All requests that a client sends to a server come from one address, but they must not use up each other's limits. They
 * are counted in shares: the node's own requests, those of its tasks, and those of other callers. The number of shares
 * is fixed, because the server cannot check the share that a client claims.
 */
export type AgentShare = (typeof agentShares)[number];

const SHARE_SUFFIX = / \(\w+\)/;

/** Returns the caller under which the requests of a share are counted. An unknown share counts as the address itself. */
export function callerInShare(address: string, share: unknown): string {
  const known = agentShares.find((name) => name === share);
  return known === undefined ? address : `${address} (${known})`;
}

export function isNodeCaller(caller: string): boolean {
  return caller.endsWith(" (node)");
}

/** Returns the address of a caller without its share, which only matters for limits. */
export function addressOfCaller(caller: string): string {
  return caller.replace(SHARE_SUFFIX, "");
}

/** Returns the address from which a connection comes. */
export function callerOf(socket: CallerSocket): string {
  return socket.remoteAddress ?? "";
}
