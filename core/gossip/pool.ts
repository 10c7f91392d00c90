import { BroadcastQueue, retransmitLimit } from "./broadcast-queue.ts";
import { encodePacket, MESSAGE_OVERHEAD, packetOverhead } from "./codec.ts";
import type { GossipEffect } from "./effect.ts";
import { KeyRing } from "./key-ring.ts";
import { LocalHealth } from "./local-health.ts";
import { isReachable, type Member, type Tags } from "./member.ts";
import { type GossipOptions, PACKET_BYTES_MAX } from "./options.ts";
import type { Suspicion } from "./suspicion.ts";

/** The bytes that a cipher adds: a version, a nonce and a tag. Every packet leaves room for them. */
const SEAL_BYTES = 48;

/** The state of one member, and the effects that the current step has produced so far. */
export class Pool {
  readonly options: GossipOptions;
  readonly keyRing: KeyRing;
  readonly queue = new BroadcastQueue();
  readonly health: LocalHealth;
  readonly members = new Map<string, Member>();
  readonly suspicions = new Map<string, Suspicion>();
  incarnation: number;
  tags: Tags;
  isLeaving = false;
  nowMs = 0;
  effects: GossipEffect[] = [];
  /** The number of dropped packets: those of other pools, damaged ones, and ones encrypted with an unknown key. */
  dropped = 0;
  #names: string[] = [];
  #reachable = 0;

  constructor(options: GossipOptions) {
    this.options = options;
    this.keyRing = new KeyRing(options.cipher, options.keys ?? []);
    this.health = new LocalHealth(options.profile.healthMax);
    this.incarnation = options.incarnation ?? 1;
    this.tags = options.tags;
  }

  get name(): string {
    return this.options.name;
  }

  /** The number of members that are alive or suspect, including this one. */
  get size(): number {
    return this.#reachable;
  }

  get names(): readonly string[] {
    return this.#names;
  }

  emit(effect: GossipEffect): void {
    this.effects.push(effect);
  }

  put(member: Member): void {
    const known = this.members.get(member.name);
    if (known === undefined) this.#insert(member.name);
    this.#reachable += Number(isReachable(member)) - Number(known !== undefined && isReachable(known));
    this.members.set(member.name, member);
  }

  forget(name: string): void {
    this.members.delete(name);
    this.suspicions.delete(name);
    this.#names = this.#names.filter((other) => other !== name);
  }

  /**
   * Gives a new member a random place in the order of probes, so that the members do not all probe it at once (SWIM
   * §4.3).
   */
  #insert(name: string): void {
    const at = this.options.random.below(this.#names.length + 1);
    this.#names.push(this.#names[at] ?? name);
    this.#names[at] = name;
  }

  shuffle(): void {
    const names = this.#names;
    for (let index = names.length - 1; index > 0; index--) {
      const other = this.options.random.below(index + 1);
      [names[index], names[other]] = [names[other] as string, names[index] as string];
    }
  }

  /** Returns up to `count` different random members that satisfy `isWanted`, but never this member. */
  pick(count: number, isWanted: (member: Member) => boolean): Member[] {
    const picked: Member[] = [];
    for (let tries = 3 * this.#names.length; tries > 0 && picked.length < count; tries--) {
      const name = this.#names[this.options.random.below(this.#names.length)] as string;
      const member = this.members.get(name);
      if (member === undefined || name === this.name || picked.includes(member) || !isWanted(member)) continue;
      picked.push(member);
    }
    return picked;
  }

  /** Sends these messages, together with as much news as fits into the packet. */
  sendPacket(to: string, messages: readonly Uint8Array[]): void {
    const { label, name: from, profile } = this.options;
    let room = PACKET_BYTES_MAX - packetOverhead(label, from) - (this.keyRing.isEncrypting ? SEAL_BYTES : 0);
    for (const message of messages) room -= message.length + MESSAGE_OVERHEAD;
    if (this.options.buggify?.("gossip/packet/no-room")) room = 0;
    const news = this.queue.take(room, retransmitLimit(profile.retransmitMultiplier, this.#reachable));
    if (messages.length + news.length === 0) return;
    const plain = encodePacket({ label, from, incarnation: this.incarnation }, [...messages, ...news]);
    this.emit({ type: "send", to, bytes: this.keyRing.seal(plain) });
  }
}
