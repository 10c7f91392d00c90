import { Duplex } from "node:stream";
import { err, ok, type Prng, type Result } from "#core/base";
import { splitAddress } from "#server/peers";
import type { OutgoingMessage } from "#server/peers";
import type { ByteStream } from "#server/rpc";
import type { Agent, Host } from "./host.ts";
import type { World } from "./world.ts";

const RETRANSMIT_MS = 200;
const PING_MS = 1000;
/**
 * The maximum number of simulated pings that a stream may miss. At one ping per second, a stream breaks after about
 * seven seconds of silence. A real connection notices a silent peer after four to eight seconds.
 */
const MISSED_PINGS_MAX = 6;
const LOSS_RATE = 0.03;
const DATAGRAM_BYTES_MAX = 1472;

interface Route {
  readonly delayMs: number;
  blockedUntilMs: number;
  cloggedUntilMs: number;
}

/** Carries datagrams, which may be lost, repeated, reordered or damaged, and streams, which only stall or break. */
export class Network {
  readonly world: World;
  readonly streams = new Set<StreamEnd>();
  readonly #random: Prng;
  readonly #isLossy: boolean;
  readonly #hosts = new Map<string, Host>();
  readonly #routes = new Map<Host, Map<Host, Route>>();

  constructor(world: World, isLossy: boolean) {
    this.world = world;
    this.#random = world.randomOf("network");
    this.#isLossy = isLossy;
    this.#ping();
  }

  add(host: Host): void {
    this.#hosts.set(host.ip, host);
    this.#routes.set(host, new Map());
  }

  hostAt(address: string): Host {
    return this.#hosts.get(splitAddress(address).host) as Host;
  }

  route(from: Host, to: Host): Route {
    const routes = this.#routes.get(from) as Map<Host, Route>;
    if (!routes.has(to))
      routes.set(to, { delayMs: 0.2 + 4 * this.#random.fraction(), blockedUntilMs: 0, cloggedUntilMs: 0 });
    return routes.get(to) as Route;
  }

  heal(): void {
    for (const routes of this.#routes.values())
      for (const route of routes.values()) route.blockedUntilMs = route.cloggedUntilMs = 0;
  }

  isOpen(from: Host, to: Host): boolean {
    return to.hasPower && this.route(from, to).blockedUntilMs <= this.world.nowMs;
  }

  /** Draws the transit time of a message. On a stream, a lost packet shows up as a retransmission delay. */
  delayMs(from: Host, to: Host): number {
    const { delayMs, cloggedUntilMs } = this.route(from, to);
    const usualMs = (cloggedUntilMs > this.world.nowMs ? 300 : delayMs) * (0.5 + this.#random.fraction());
    return usualMs + (this.#isUnlucky() ? RETRANSMIT_MS : 0);
  }

  datagram(from: Host, to: Host, bytes: Uint8Array, receive: (agent: Agent, bytes: Uint8Array) => void): void {
    const { agent } = to;
    if (!agent || !this.isOpen(from, to) || bytes.length > DATAGRAM_BYTES_MAX || this.#isUnlucky()) return;
    const copy = bytes.slice();
    if (this.#isUnlucky()) copy[this.#random.below(copy.length)] = this.#random.below(256);
    for (let count = this.#isUnlucky() ? 2 : 1; count > 0; count--)
      agent.later(this.delayMs(from, to), () => receive(agent, copy));
  }

  /** Makes one round trip on a connection of its own. The request may take effect even if the caller gets no answer. */
  ask<T>(
    from: Agent,
    address: string,
    limitMs: number,
    answer: (agent: Agent) => Result<T> | Promise<Result<T>>,
  ): Promise<Result<T>> {
    const [to, endMs] = [this.hostAt(address), this.world.nowMs + limitMs];
    const carry = (source: Host, target: Host, arrive: () => void): void => {
      if (this.isOpen(source, target)) this.world.after(this.delayMs(source, target), arrive);
      else if (this.world.nowMs < endMs) this.world.after(3 * RETRANSMIT_MS, () => carry(source, target, arrive));
    };
    return new Promise((resolve) => {
      const reply = (result: Result<T>): void => carry(to, from.host, () => from.deliver(() => resolve(result)));
      from.later(limitMs, () => resolve(err("unavailable", `${to.name} did not answer`)));
      carry(from.host, to, () => {
        const { agent } = to;
        if (agent) agent.deliver(() => void Promise.resolve(answer(agent)).then(reply));
        else reply(err("unavailable", `${to.name} refused the connection`));
      });
    });
  }

  /** Opens a stream, and returns the caller's end at once. Messages written to it wait until `opened` has resolved. */
  connect(from: Agent, address: string, limitMs: number, accept: (stream: StreamEnd) => void) {
    const stream = new StreamEnd(this, from);
    const opened = this.ask(from, address, limitMs, ok).then((reached): Result<StreamEnd> => {
      if (!reached.ok) {
        stream.break();
        return reached;
      }
      if (stream.destroyed) return err("unavailable", "the connection was reset");
      const far = new StreamEnd(this, reached.value);
      far.attach(stream);
      stream.attach(far, () => accept(far));
      return ok(stream);
    });
    return { stream, opened };
  }

  /** Resets all streams of an agent. This simulates both the kernel's cleanup after a crash and a network fault. */
  reset(agent: Agent): void {
    for (const stream of this.streams) if (stream.agent === agent) stream.reset();
  }

  #isUnlucky(): boolean {
    return this.#isLossy && this.world.isHostile && this.#random.fraction() < LOSS_RATE;
  }

  #ping(): void {
    for (const stream of this.streams) stream.ping();
    this.world.after(PING_MS, () => this.#ping());
  }
}

interface Segment {
  readonly atMs: number;
  readonly arrive: (far: StreamEnd) => void;
}

/** One end of an ordered stream of messages. It has the members that servers and clients use on a gRPC call. */
export class StreamEnd extends Duplex implements Omit<ByteStream, keyof Duplex> {
  readonly agent: Agent;
  readonly memory = { take: () => true, release: () => undefined };
  readonly serverRegions = [];
  readonly connection = {};
  readonly refusal = undefined;
  remoteAddress = "";
  readonly #network: Network;
  readonly #outgoing: Segment[] = [];
  #far: StreamEnd | undefined;
  #isAccepted = true;
  #hasEnded = false;
  #missedPings = 0;

  constructor(network: Network, agent: Agent) {
    super({ objectMode: true });
    this.agent = agent;
    this.#network = network;
    this.on("error", () => undefined);
    network.streams.add(this);
  }

  attach(far: StreamEnd, accept?: () => void): void {
    this.#far = far;
    this.remoteAddress = far.agent.host.ip;
    if (!accept) return;
    this.#isAccepted = false;
    this.once("end", () => this.destroy());
    this.#outgoing.unshift({ atMs: 0, arrive: accept });
    this.#transmitLater(0);
  }

  refuse(): void {
    if (!this.writableEnded) this.end();
  }

  widenWindow(): void {}

  skipTurns(): void {}

  trustConnection(): void {}

  exemptBacklog(): void {}

  cancel(): void {
    this.destroy();
  }

  break(): void {
    this.agent.deliver(() => this.destroy(new Error("the connection is broken")));
  }

  reset(): void {
    if (this.agent.isAlive) this.break();
    else this.#hangUp();
  }

  ping(): void {
    if (!this.agent.isAlive) return void this.#network.streams.delete(this);
    if (!this.#far || this.#isAccepted || this.agent.isPaused) return;
    const [own, { host, isAlive, isPaused }] = [this.agent.host, this.#far.agent];
    const isAnswered = isAlive && !isPaused && this.#network.isOpen(own, host) && this.#network.isOpen(host, own);
    this.#missedPings = isAnswered ? 0 : this.#missedPings + 1;
    if (this.#missedPings > MISSED_PINGS_MAX) this.break();
  }

  override _read(): void {}

  override _write(message: OutgoingMessage, _encoding: BufferEncoding, done: () => void): void {
    const copy = Buffer.concat([message].flat());
    this.#send((far) => far.destroyed || far.push(copy));
    done();
  }

  /**
   * Ends the writing side. On the server's end this also closes the stream, because a gRPC call is over as soon as its
   * server has ended it.
   */
  override _final(done: () => void): void {
    this.#send((far) => far.push(null));
    this.#hasEnded = this.#isAccepted;
    done();
    if (this.#hasEnded) this.agent.later(0, () => this.destroy());
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#hangUp();
    process.nextTick(() => this.emit("cancelled"));
    done(error);
  }

  #hangUp(): void {
    this.#network.streams.delete(this);
    if (!this.#hasEnded) this.#send((far) => far.break());
  }

  #send(arrive: Segment["arrive"]): void {
    const delayMs = this.#far ? this.#network.delayMs(this.agent.host, this.#far.agent.host) : 0;
    const length = this.#outgoing.push({ atMs: this.#network.world.nowMs + delayMs, arrive });
    if (length === 1 && this.#far) this.#transmitLater(delayMs);
  }

  #transmitLater(delayMs: number): void {
    this.#network.world.after(delayMs, () => this.#transmit(this.#far as StreamEnd));
  }

  #transmit(far: StreamEnd): void {
    if (!far.agent.isAlive && this.destroyed) return;
    if (!this.agent.host.hasPower) return;
    if (!this.#network.isOpen(this.agent.host, far.agent.host)) return this.#transmitLater(RETRANSMIT_MS);
    if (!far.agent.isAlive) return this.break();
    const { arrive } = this.#outgoing.shift() as Segment;
    const next = this.#outgoing[0];
    if (next) this.#transmitLater(Math.max(0, next.atMs - this.#network.world.nowMs));
    far.agent.deliver(() => arrive(far));
  }
}
