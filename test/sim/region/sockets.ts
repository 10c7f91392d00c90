import type { Duplex } from "node:stream";
import { err, ok, type Result } from "#core/base";
import type { GossipPort } from "#server/membership";
import { type CallAnswer, type CallHandler, type CallName, type CallRequest, Peers } from "#server/peers";
import type { ByteStream } from "#server/rpc";
import type { Agent } from "./host.ts";
import type { Network, StreamEnd } from "./network.ts";

const PEER_TIMEOUT_MS = 3000;
export const GOSSIP_PORT = 4648;
export const RPC_PORT = 4647;

type Identity = ConstructorParameters<typeof Peers>[0]["identity"];
type GossipListener = Parameters<GossipPort["listen"]>[2];

const rpcPorts = new WeakMap<Agent, SimulatedPeers>();
const gossipPorts = new WeakMap<Agent, GossipListener>();
const notListening = err("unavailable", "the port is closed");

/** Casts a simulated stream to `ByteStream`. That class has private members, so no other class can match its type. */
export function asByteStream(stream: StreamEnd): ByteStream {
  return stream as unknown as ByteStream;
}

/** Replaces HTTP/2 and the handshake between servers with the simulated network. */
export class SimulatedPeers extends Peers {
  readonly #network: Network;
  readonly #agent: Agent;
  readonly #identity: Identity;
  readonly #services = new Map<string, Parameters<Peers["serve"]>[1]>();
  readonly #answers = new Map<string, (request: never) => Result<unknown> | Promise<Result<unknown>>>();
  readonly #addresses = new Map<string, string>();

  constructor(network: Network, agent: Agent, identity: Identity) {
    super({ identity, clusterId: () => "", acceptsPeers: true, keys: () => [], timers: agent });
    this.#network = network;
    this.#agent = agent;
    this.#identity = identity;
    this.#addresses.set(identity.id, identity.address);
    rpcPorts.set(agent, this);
  }

  override addressOf(id: string): string | undefined {
    return this.#addresses.get(id);
  }

  override serve(service: string, accept: Parameters<Peers["serve"]>[1]): void {
    this.#services.set(service, accept);
  }

  override answer<Name extends CallName>(service: Name, answer: CallHandler<Name>): void {
    this.#answers.set(service, answer);
  }

  override open(address: string, service: string): Promise<Result<Duplex>> {
    return this.#network.connect(this.#agent, address, PEER_TIMEOUT_MS, (stream) => {
      const other = this.#meet(stream.agent);
      const accept = other && other.#services.get(service);
      if (accept) accept(asByteStream(stream), this.#identity);
      else stream.refuse();
    }).opened;
  }

  override call<Name extends CallName>(
    address: string,
    service: Name,
    request: CallRequest<Name>,
  ): Promise<CallAnswer<Name>> {
    return this.#network.ask(this.#agent, address, PEER_TIMEOUT_MS, (agent) => {
      const other = this.#meet(agent);
      return (other && other.#answers.get(service)?.(request as never)) ?? notListening;
    }) as Promise<CallAnswer<Name>>;
  }

  override close(): void {
    rpcPorts.delete(this.#agent);
    this.#network.reset(this.#agent);
  }

  #meet(agent: Agent): SimulatedPeers | undefined {
    const other = rpcPorts.get(agent);
    if (!other) return undefined;
    other.#addresses.set(this.#identity.id, this.address);
    this.#addresses.set(other.#identity.id, other.address);
    return other;
  }
}

export function gossipPortOf(network: Network, own: Agent): GossipPort {
  const from = `${own.host.ip}:${GOSSIP_PORT}`;
  return {
    listen: (_host, _port, listener) => Promise.resolve(ok(void gossipPorts.set(own, listener))),
    send: (to, sent) =>
      network.datagram(own.host, network.hostAt(to), sent, (agent, bytes) =>
        gossipPorts.get(agent)?.packet(from, bytes),
      ),
    exchange: (to, bytes) =>
      network.ask(own, to, PEER_TIMEOUT_MS, (agent) => ok(gossipPorts.get(agent)?.request(bytes) ?? new Uint8Array(0))),
    close: () => void gossipPorts.delete(own),
  };
}
