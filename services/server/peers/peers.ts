import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { err, failureOf, ok, type Result, type Timers, toBase64 } from "#core/base";
import type { ByteStream } from "#server/rpc";
import type { CallAnswer, CallHandler, CallName, CallRequest } from "./calls.ts";
import { Connections, WAN_WINDOW_BYTES } from "./connections.ts";
import {
  answerGreeting,
  greet,
  type Hello,
  type Introduction,
  nextMessage,
  parseMessage,
  type PeerIdentity,
  type Proven,
  RESUME,
} from "./handshake.ts";

/** The time that another server has for a handshake, and for the answer to a call. */
const PEER_TIMEOUT_MS = 3000;
const ADDRESSES_MAX = 1024;
/** The only service that servers of different clusters may call. It lets them log why they do not join each other. */
const REPORT_SERVICE: CallName = "report";
const OTHER_CLUSTER = "the two servers belong to different clusters";
/** The only services that the servers of other regions may use. */
const CROSS_REGION_SERVICES: ReadonlySet<string> = new Set([
  "region-messages",
  "region-http",
  "gossip-keys",
  "force-leave",
]);

export interface PeersPorts {
  readonly identity: PeerIdentity;
  readonly clusterId: () => string;
  /** A server that is configured to be the only one neither accepts nor calls others. */
  readonly acceptsPeers: boolean;
  /**
   * Whether ACLs are enabled. Regions work together only if they agree on this setting. See
   * docs/decisions/0120-regions-gossip-in-a-second-pool.md.
   */
  readonly hasAccessControl?: boolean;
  /** The gossip keys, the primary one first. */
  readonly keys: () => readonly Uint8Array[];
  /** With TLS, servers are authenticated by their certificates instead of the gossip keys. */
  readonly tls?: { secure(tcp: Socket, region?: string): Socket } | undefined;
  readonly timers: Timers;
}

type Service = (stream: ByteStream, caller: PeerIdentity) => void;

/**
 * Opens and accepts streams between servers. A service gets a stream only after both sides have proved that they are
 * servers.
 */
export class Peers {
  readonly #ports: PeersPorts;
  readonly #connections: Connections;
  readonly #services = new Map<string, Service>();
  readonly #addresses = new Map<string, string>();
  /**
   * For each other region, the outgoing connections that have completed a handshake, each with the gossip keys that
   * were installed at the time.
   */
  readonly #greeted = new Map<string, WeakMap<object, string>>();
  /** The connections from other regions on which handshakes have succeeded, with the first handshake for each key. */
  readonly #admitted = new WeakMap<object, Proven[]>();
  #isOpen: boolean;

  constructor(ports: PeersPorts) {
    this.#ports = ports;
    this.#isOpen = ports.acceptsPeers;
    this.#connections = new Connections(ports.timers, (tcp, region) => ports.tls?.secure(tcp, region) ?? tcp);
  }

  get address(): string {
    return this.#ports.identity.address;
  }

  /** Returns the address that a server gave in its latest handshake. It may be newer than the one that Raft knows. */
  addressOf(id: string): string | undefined {
    return id === this.#ports.identity.id ? this.address : this.#addresses.get(id);
  }

  serve(service: string, accept: Service): void {
    this.#services.set(service, accept);
  }

  /**
   * Opens a stream of messages to a service of the server that advertises `address`. If that server is in another
   * region, the handshake runs only once per connection, and again after the gossip keys change. The other streams open
   * immediately, without proof that the server still answers.
   */
  open(address: string, service: string, region = this.#ports.identity.region): Promise<Result<Duplex>> {
    return this.#open({ address, service, region }, service);
  }

  /** Forces a new handshake on each connection to a region. Call it when an answer from that region is late. */
  doubt(region: string): void {
    this.#greeted.delete(region);
  }

  /** Registers the handler that answers when another server makes this call. */
  answer<Name extends CallName>(service: Name, handle: CallHandler<Name>): void {
    const respond = async (stream: ByteStream): Promise<Result<unknown>> =>
      handle(parseMessage(await this.#inTime(stream, nextMessage(stream))) as CallRequest<Name>);
    this.serve(service, (stream) => {
      void respond(stream)
        .catch((error: unknown) => err("internal", failureOf(error).message))
        .then((result) => stream.end(Buffer.from(JSON.stringify(result))));
    });
  }

  /** Sends one small request as JSON, and returns the answer. */
  async call<Name extends CallName>(
    address: string,
    service: Name,
    request: CallRequest<Name>,
    region = this.#ports.identity.region,
  ): Promise<CallAnswer<Name>> {
    const opened = await this.#open({ address, service, region }, "calls");
    if (!opened.ok) return opened;
    const stream = opened.value;
    stream.end(Buffer.from(JSON.stringify(request)));
    const answer = parseMessage(await this.#inTime(stream, nextMessage(stream))) as CallAnswer<Name> | undefined;
    stream.resume();
    return answer ?? unreachable(address, `it did not answer the request "${service}"`);
  }

  /** Accepts a stream that has arrived at the RPC port. */
  async accept(stream: ByteStream): Promise<void> {
    const { tls } = this.#ports;
    stream.on("error", () => undefined);
    if (!this.#isOpen) return stream.refuse("it does not accept other servers");
    if (tls && stream.serverRegions.length === 0)
      return stream.refuse("the caller's certificate is not that of a server");
    const admission = {
      earlier: () => this.#admitted.get(stream.connection)?.find(({ key }) => this.#isInUse(key)),
      refusalOf: (hello: Hello) => this.#refusalOf(hello, stream),
    };
    const proven = await this.#inTime(stream, answerGreeting(stream, this.#introduction, this.#keys, admission));
    if (!proven.ok) return stream.refuse(proven.failure.message);
    const caller = proven.value.hello;
    if (this.#isKeptApart(caller, caller.service)) return stream.refuse(OTHER_CLUSTER);
    stream.trustConnection();
    if (this.#isOfOtherRegion(caller)) this.#admit(stream, proven.value);
    else this.#remember(caller);
    const service = this.#services.get(caller.service);
    if (!service) stream.refuse(`it does not offer the service "${caller.service}"`);
    else if (!stream.destroyed) service(stream, caller);
  }

  close(): void {
    this.#isOpen = false;
    this.#connections.close();
  }

  get #introduction(): Introduction {
    const { identity, clusterId, hasAccessControl = false } = this.#ports;
    return { ...identity, clusterId: clusterId(), hasAccessControl };
  }

  #isOfOtherRegion({ region }: Pick<Hello, "region">): boolean {
    return region !== this.#ports.identity.region;
  }

  #refusalOf(hello: Hello, { serverRegions }: ByteStream): string | undefined {
    if (this.#ports.tls && !serverRegions.includes(hello.region.toLowerCase()))
      return "the caller's certificate is not that of a server of its region";
    if (!this.#isOfOtherRegion(hello)) return undefined;
    if (!CROSS_REGION_SERVICES.has(hello.service)) return "the two servers belong to different regions";
    if (hello.hasAccessControl !== this.#introduction.hasAccessControl)
      return "only one of the two regions checks tokens; set acl.enabled in both";
    return undefined;
  }

  #admit(stream: ByteStream, proven: Proven): void {
    const earlier = this.#admitted.get(stream.connection) ?? [];
    if (stream.destroyed || earlier.some(({ key }) => isSameKey(key, proven.key))) return;
    this.#admitted.set(stream.connection, [...earlier, proven]);
    if (earlier.length === 0) stream.widenWindow(WAN_WINDOW_BYTES);
  }

  /**
   * Whether a gossip key is still installed. A handshake can be resumed only with such a key, so that removing a stolen
   * key also locks out connections that are already open.
   */
  #isInUse(key: Uint8Array | undefined): boolean {
    return this.#keys.length === 0 || this.#keys.some((each) => isSameKey(each, key));
  }

  #isKeptApart({ clusterId, region }: Introduction, service: string): boolean {
    if (this.#isOfOtherRegion({ region })) return false;
    const own = this.#ports.clusterId();
    return service !== REPORT_SERVICE && own !== "" && clusterId !== "" && clusterId !== own;
  }

  get #keys(): readonly Uint8Array[] {
    return this.#ports.tls ? [] : this.#ports.keys();
  }

  async #open(target: Pick<Hello, "address" | "service" | "region">, lane: string): Promise<Result<Duplex>> {
    const { address, service } = target;
    const otherRegion = this.#isOfOtherRegion(target) ? target.region : undefined;
    if (!this.#isOpen) return unreachable(address, "this server does not connect to others");
    try {
      const stream = this.#connections.openStream(address, lane, otherRegion).on("error", () => undefined);
      const keyring = this.#keys.map(toBase64).join();
      if (lane === service && this.#greeted.get(target.region)?.get(stream.connection) === keyring) {
        stream.write(RESUME);
        return ok(stream);
      }
      const other = await this.#inTime(stream, greet(stream, this.#introduction, target, this.#keys));
      if (other.ok && this.#isKeptApart(other.value, service)) stream.reason = OTHER_CLUSTER;
      else if (other.ok && !stream.destroyed) {
        if (otherRegion === undefined) this.#remember(other.value);
        else this.#noteGreeted(otherRegion, stream.connection, keyring);
        return ok(stream);
      }
      stream.destroy();
      return unreachable(address, stream.reason ?? (other.ok ? "it closed the stream" : other.failure.message));
    } catch (error) {
      return unreachable(address, failureOf(error).message);
    }
  }

  #noteGreeted(region: string, connection: object, keyring: string): void {
    this.#greeted.set(region, (this.#greeted.get(region) ?? new WeakMap<object, string>()).set(connection, keyring));
  }

  #inTime<T>(stream: Duplex, reading: Promise<T>): Promise<T> {
    const timer = this.#ports.timers.after(PEER_TIMEOUT_MS, () => stream.destroy());
    return reading.finally(() => timer.cancel());
  }

  #remember({ id, address, clusterId }: Introduction): void {
    // Ignore servers outside the cluster: one with a copied data directory would have the same id as a member.
    if (clusterId !== this.#ports.clusterId()) return;
    if (this.#addresses.size >= ADDRESSES_MAX) this.#addresses.clear();
    this.#addresses.set(id, address);
  }
}

function isSameKey(one: Uint8Array | undefined, other: Uint8Array | undefined): boolean {
  return one && other ? Buffer.compare(one, other) === 0 : one === other;
}

function unreachable(address: string, reason: string): Result<never> {
  return err("unavailable", `cannot reach the server at ${address}: ${reason}`);
}
