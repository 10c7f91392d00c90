import { connect, type Socket } from "node:net";
import type { Duplex } from "node:stream";
import { err, failureOf, ok, type Result, type Timers } from "#core/base";
import type { ByteStream } from "#server/rpc";
import type { CallAnswer, CallHandler, CallName, CallRequest } from "./calls.ts";
import { Connections } from "./connections.ts";
import { answerGreeting, greet, type Introduction, nextMessage, parseMessage, type PeerIdentity } from "./handshake.ts";

/** The time that another server has for a handshake, and for the answer to a call. */
const PEER_TIMEOUT_MS = 3000;
const ADDRESSES_MAX = 1024;
/** The only service that servers of different clusters may call. It lets them log why they do not join each other. */
const REPORT_SERVICE: CallName = "report";
const OTHER_CLUSTER = "the two servers belong to different clusters";

export interface PeersPorts {
  readonly identity: PeerIdentity;
  readonly clusterId: () => string;
  /** A server that is configured to be the only one neither accepts nor calls others. */
  readonly acceptsPeers: boolean;
  /** The gossip keys, the primary one first. */
  readonly keys: () => readonly Uint8Array[];
  /** With TLS, servers are authenticated by their certificates instead of the gossip keys. */
  readonly tls?: { connect(host: string, port: number): Socket } | undefined;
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
  #isOpen: boolean;

  constructor(ports: PeersPorts) {
    this.#ports = ports;
    this.#isOpen = ports.acceptsPeers;
    this.#connections = new Connections(
      ports.timers,
      (host, port) => ports.tls?.connect(host, port) ?? connect({ host, port, noDelay: true }),
    );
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

  /** Opens a stream of messages to a service of the server that advertises `address`. */
  open(address: string, service: string): Promise<Result<Duplex>> {
    return this.#open(address, service, service);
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
  ): Promise<CallAnswer<Name>> {
    const opened = await this.#open(address, service, "calls");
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
    if (tls && !stream.hasServerCertificate) return stream.refuse("the caller's certificate is not that of a server");
    const caller = await this.#inTime(stream, answerGreeting(stream, this.#introduction, this.#keys));
    if (!caller.ok) return stream.refuse(caller.failure.message);
    if (this.#isKeptApart(caller.value, caller.value.service)) return stream.refuse(OTHER_CLUSTER);
    this.#remember(caller.value);
    const service = this.#services.get(caller.value.service);
    if (!service) stream.refuse(`it does not offer the service "${caller.value.service}"`);
    else if (!stream.destroyed) service(stream, caller.value);
  }

  close(): void {
    this.#isOpen = false;
    this.#connections.close();
  }

  get #introduction(): Introduction {
    return { ...this.#ports.identity, clusterId: this.#ports.clusterId() };
  }

  #isKeptApart({ clusterId }: Introduction, service: string): boolean {
    const own = this.#ports.clusterId();
    return service !== REPORT_SERVICE && own !== "" && clusterId !== "" && clusterId !== own;
  }

  get #keys(): readonly Uint8Array[] {
    return this.#ports.tls ? [] : this.#ports.keys();
  }

  async #open(address: string, service: string, lane: string): Promise<Result<Duplex>> {
    if (!this.#isOpen) return unreachable(address, "this server does not connect to others");
    try {
      const stream = this.#connections.openStream(address, lane).on("error", () => undefined);
      const other = await this.#inTime(stream, greet(stream, this.#introduction, { address, service }, this.#keys));
      if (other.ok && this.#isKeptApart(other.value, service)) stream.reason = OTHER_CLUSTER;
      else if (other.ok && !stream.destroyed) {
        this.#remember(other.value);
        return ok(stream);
      }
      stream.destroy();
      return unreachable(address, stream.reason ?? (other.ok ? "it closed the stream" : other.failure.message));
    } catch (error) {
      return unreachable(address, failureOf(error).message);
    }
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

function unreachable(address: string, reason: string): Result<never> {
  return err("unavailable", `cannot reach the server at ${address}: ${reason}`);
}
