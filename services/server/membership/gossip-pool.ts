import {
  type Clock,
  err,
  type Logger,
  ok,
  type Random,
  type Result,
  type TimerHandle,
  type Timers,
  unreachable,
} from "#core/base";
import {
  Gossip,
  type GossipEffect,
  type GossipEvent,
  type GossipOptions,
  type GossipProfile,
  lanProfile,
  type Member,
} from "#core/gossip";
import type { Telemetry } from "#core/telemetry";
import { joinAddress } from "#server/peers";
import { gossipCipher } from "./gossip-cipher.ts";
import { GossipSockets } from "./gossip-sockets.ts";

export type GossipPort = Pick<GossipSockets, "listen" | "send" | "exchange" | "close">;

export interface PoolOptions extends Pick<GossipOptions, "name" | "address" | "tags" | "label" | "keys"> {
  /** The default is the profile for the servers of one region. */
  readonly profile?: GossipProfile;
  /** The members that this server knew before it restarted. */
  readonly known?: readonly Member[];
  /** Whether to log that a member has joined, left or failed. By default, this is logged for every member. */
  readonly isLogged?: (member: Member) => boolean;
}

export interface PoolPorts {
  /** Lets the simulator replace the real sockets. */
  readonly sockets?: GossipPort;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
  readonly telemetry?: Telemetry;
}

type MemberEffect = Extract<GossipEffect, { type: "member" }>;

const newsTexts = new Map<MemberEffect["news"], string>([
  ["join", "a server has joined"],
  ["leave", "a server has left"],
  ["fail", "a server has stopped answering"],
]);

/** Runs `core/gossip` on real sockets. Until `listen` is called, this server is the only member, and no timer runs. */
export class GossipPool {
  readonly #gossip: Gossip;
  readonly #ports: PoolPorts;
  readonly #sockets: GossipPort;
  readonly #isLogged: (member: Member) => boolean;
  readonly #listeners: ((member: Member) => void)[] = [];
  #timer: TimerHandle | undefined;
  #isListening = false;
  #lastConflict = "";

  constructor({ profile = lanProfile, known, isLogged = () => true, ...own }: PoolOptions, ports: PoolPorts) {
    const { clock, random, timers } = ports;
    // The current time serves as the incarnation, because it exceeds those of earlier runs even if their data is gone.
    const incarnation = Math.floor(clock.nowMs());
    const options = { ...own, profile, cipher: gossipCipher, random, incarnation };
    this.#gossip = new Gossip(options, clock.monotonicMs(), known);
    this.#isLogged = isLogged;
    this.#ports = ports;
    this.#sockets = ports.sockets ?? new GossipSockets(timers);
  }

  get members(): Member[] {
    return [...this.#gossip.members.values()];
  }

  get keyRing(): Gossip["keyRing"] {
    return this.#gossip.keyRing;
  }

  get healthScore(): number {
    return this.#gossip.healthScore;
  }

  onChange(listener: (member: Member) => void): void {
    this.#listeners.push(listener);
  }

  async listen(host: string, port: number): Promise<Result<void>> {
    const bound = await this.#sockets.listen(host, port, {
      packet: (from, bytes) => void this.#step({ type: "packet", from, bytes }),
      request: (bytes) =>
        this.#step({ type: "stream-request", id: 0, bytes }).find((effect) => effect.type === "stream-reply")?.bytes,
    });
    this.#isListening = bound.ok;
    if (bound.ok) for (const effect of this.#gossip.start()) this.#carryOut(effect);
    return bound;
  }

  async join(address: string): Promise<Result<void>> {
    if (!this.#isListening) return this.#refuseJoin(address);
    let joined: Promise<Result<void>> | undefined;
    for (const effect of this.#gossip.step({ type: "join", addresses: [address] }, this.#ports.clock.monotonicMs())) {
      if (effect.type === "stream") joined = this.#exchange(effect);
      else this.#carryOut(effect);
    }
    return joined ?? err("too_many", "too many servers are being joined at the same time");
  }

  /** Tells the others that this server leaves for good. */
  leave(): void {
    this.#step({ type: "leave" });
  }

  forceLeave(name: string, prunes: boolean): void {
    this.#step({ type: "force-leave", name, prunes });
  }

  close(): void {
    this.#isListening = false;
    this.#timer?.cancel();
    this.#sockets.close();
  }

  /**
   * Explains why a standalone server cannot join. An unreachable address is reported first, because changing the
   * configuration would not fix that.
   */
  async #refuseJoin(address: string): Promise<Result<void>> {
    const reached = await this.#sockets.exchange(address, new Uint8Array(0));
    const advice = "restart it with server.encrypt, server_join or a bootstrap_expect other than 1";
    return reached.ok ? err("denied", `this server is configured to be the only one; ${advice}`) : reached;
  }

  async #exchange({ id, to, bytes }: Extract<GossipEffect, { type: "stream" }>): Promise<Result<void>> {
    const answer = await this.#sockets.exchange(to, bytes);
    const effects = this.#step({ type: "stream-answer", id, bytes: answer.ok ? answer.value : undefined });
    if (!answer.ok) return answer;
    if (effects.some((effect) => effect.type === "joined" && effect.isOk)) return ok(undefined);
    return err("denied", "this is not the gossip port of a server with the same server.encrypt and acl.enabled");
  }

  #step(event: GossipEvent): readonly GossipEffect[] {
    if (!this.#isListening) return [];
    const effects = this.#gossip.step(event, this.#ports.clock.monotonicMs());
    for (const effect of effects) this.#carryOut(effect);
    return effects;
  }

  #carryOut(effect: GossipEffect): void {
    switch (effect.type) {
      case "send":
        return this.#sockets.send(effect.to, effect.bytes);
      case "stream":
        return void this.#exchange(effect);
      case "timer":
        return this.#arm(effect.atMs);
      case "member":
        return this.#announce(effect);
      case "conflict":
        return this.#warnConflict(effect);
      // The caller of `#step` reads these two effects from its result.
      case "stream-reply":
      case "joined":
        return;
      // Servers send no events or queries. They ignore `left`, because a leaving server waits until the leader has
      // removed it.
      case "user-event":
      case "query":
      case "query-response":
      case "left":
        return;
      default:
        return unreachable(effect, "gossip effect");
    }
  }

  #arm(atMs: number): void {
    const { clock, timers } = this.#ports;
    this.#timer?.cancel();
    this.#timer = timers.after(Math.max(0, atMs - clock.monotonicMs()), () => this.#timerFired());
  }

  #timerFired(): void {
    const { clock, telemetry } = this.#ports;
    const startMs = clock.monotonicMs();
    this.#step({ type: "timer" });
    telemetry?.metrics.recordSince("nomad.memberlist.gossip", startMs);
  }

  #announce({ news, member }: MemberEffect): void {
    if (news === "join") this.#ports.telemetry?.metrics.count("nomad.serf.member.join");
    const text = newsTexts.get(news);
    if (text && this.#isLogged(member))
      this.#ports.logger.log("info", text, { server: member.name, address: member.address });
    for (const listener of this.#listeners) listener(member);
  }

  #warnConflict({ name, address, otherAddress }: Extract<GossipEffect, { type: "conflict" }>): void {
    if (this.#lastConflict === name) return;
    this.#lastConflict = name;
    const message = "two servers have the same name; give each its own with `name` or -node";
    this.#ports.logger.log("warn", message, { server: name, address, otherAddress });
  }
}

export function rpcAddressOf({ tags }: Member): string {
  return joinAddress(tags["rpc_addr"] ?? "", Number(tags["port"]));
}
