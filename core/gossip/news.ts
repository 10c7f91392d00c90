import { encodeMessage } from "./codec.ts";
import { equalTags, isReachable, type Member, type MemberState } from "./member.ts";
import type { Alive, Dead, Suspect } from "./message.ts";
import { MEMBERS_MAX, NAME_BYTES_MAX, PACKET_BYTES_MAX } from "./options.ts";
import type { Pool } from "./pool.ts";
import { Suspicion, suspicionBounds } from "./suspicion.ts";

/** Returns the news that this member spreads about itself. */
export function aliveOf(pool: Pool): Alive {
  const { name, address } = pool.options;
  return { type: "alive", name, incarnation: pool.incarnation, address, tags: pool.tags };
}

/** Adds this member to its own list and announces it to the others. */
export function announceSelf(pool: Pool): void {
  const { name, address } = pool.options;
  const { tags, incarnation, nowMs: sinceMs } = pool;
  pool.put({ name, address, tags, incarnation, state: "alive", sinceMs });
  pool.queue.add(`member ${name}`, aliveOf(pool));
}

/**
 * Contradicts false news about this member by raising its incarnation, which only the member itself may do (SWIM §4.2).
 */
function refute(pool: Pool, incarnation: number): void {
  if (incarnation >= Number.MAX_SAFE_INTEGER - 1) return;
  pool.incarnation = Math.max(pool.incarnation, incarnation) + 1;
  pool.health.change(1);
  announceSelf(pool);
}

export function hearAlive(pool: Pool, news: Alive): void {
  // A real member's announcement always fits in one datagram. Ignore larger records, which would only waste memory.
  if (encodeMessage(news).length > PACKET_BYTES_MAX) return;
  if (news.name === pool.name) return hearOfSelf(pool, news);
  const known = pool.members.get(news.name);
  if (known === undefined) return admit(pool, news);
  if (news.address !== known.address && isReachable(known)) {
    if (news.incarnation !== known.incarnation) conflict(pool, known, news);
    return;
  }
  if (news.incarnation <= known.incarnation) return;
  const { address, tags, incarnation } = news;
  const member: Member = { name: news.name, address, tags, incarnation, state: "alive", sinceMs: sinceOf(pool, known) };
  settle(pool, member, news);
  if (!isReachable(known)) pool.emit({ type: "member", news: "join", member });
  else if (!equalTags(known.tags, tags)) pool.emit({ type: "member", news: "update", member });
}

function sinceOf(pool: Pool, known: Member): number {
  return known.state === "alive" ? known.sinceMs : pool.nowMs;
}

function conflict(pool: Pool, known: Member, news: Alive): void {
  pool.emit({ type: "conflict", name: news.name, address: known.address, otherAddress: news.address });
}

function admit(pool: Pool, news: Alive): void {
  if (pool.members.size >= MEMBERS_MAX || news.name.length === 0 || news.name.length > NAME_BYTES_MAX) return;
  const { name, address, tags, incarnation } = news;
  const member: Member = { name, address, tags, incarnation, state: "alive", sinceMs: pool.nowMs };
  settle(pool, member, news);
  pool.emit({ type: "member", news: "join", member });
}

/** Handles news about this member itself. It comes from an earlier run, or from another server with the same name. */
function hearOfSelf(pool: Pool, news: Alive): void {
  if (pool.isLeaving) return;
  const { address } = pool.options;
  if (news.address !== address) pool.emit({ type: "conflict", name: news.name, address, otherAddress: news.address });
  const isOwn = news.incarnation === pool.incarnation && equalTags(news.tags, pool.tags) && news.address === address;
  if (!isOwn && news.incarnation >= pool.incarnation) refute(pool, news.incarnation);
}

function settle(pool: Pool, member: Member, news: Alive | Suspect | Dead): void {
  pool.put(member);
  if (member.state !== "suspect") pool.suspicions.delete(member.name);
  pool.queue.add(`member ${member.name}`, news);
}

export function hearSuspect(pool: Pool, news: Suspect): void {
  const known = pool.members.get(news.name);
  if (known === undefined || news.incarnation < known.incarnation || !isReachable(known)) return;
  if (news.name === pool.name) {
    if (!pool.isLeaving) refute(pool, news.incarnation);
    return;
  }
  const suspicion = pool.suspicions.get(news.name);
  if (suspicion !== undefined && suspicion.incarnation === news.incarnation) {
    if (suspicion.confirm(news.from)) pool.queue.add(`member ${news.name}`, news);
    return;
  }
  settle(pool, { ...known, incarnation: news.incarnation, state: "suspect", sinceMs: pool.nowMs }, news);
  const bounds = suspicionBounds(pool.size, pool.options.profile);
  pool.suspicions.set(news.name, new Suspicion(news.incarnation, news.from, bounds, pool.nowMs));
}

export function hearDead(pool: Pool, news: Dead): void {
  const known = pool.members.get(news.name);
  if (known === undefined || news.incarnation < known.incarnation) return;
  if (news.name === pool.name) {
    if (!pool.isLeaving) refute(pool, news.incarnation);
    return;
  }
  const state: MemberState = news.from === news.name ? "left" : "failed";
  if (!isReachable(known) && (known.state === state || state === "failed")) return;
  const member: Member = { ...known, incarnation: news.incarnation, state, sinceMs: pool.nowMs };
  settle(pool, member, news);
  pool.emit({ type: "member", news: state === "left" ? "leave" : "fail", member });
}

/**
 * Asks each suspect directly before its suspicion expires. This member may have missed a refutation, because its
 * process was suspended or packets were lost. The answer then keeps it from declaring a live member failed.
 */
export function askSuspects(pool: Pool): void {
  if (!pool.options.profile.tellsSuspects) return;
  for (const [name, suspicion] of pool.suspicions) {
    if (suspicion.questionMs > pool.nowMs) continue;
    suspicion.asked();
    const address = pool.members.get(name)?.address;
    if (address === undefined) continue;
    const { incarnation } = suspicion;
    pool.sendPacket(address, [encodeMessage({ type: "suspect", name, incarnation, from: pool.name })]);
  }
}

/** Declares that another member has left. That member is told too, so that it can refute this if it is alive. */
export function forceLeave(pool: Pool, name: string, prunes: boolean): void {
  const known = pool.members.get(name);
  if (known === undefined || name === pool.name) return;
  const goodbye: Dead = { type: "dead", name, incarnation: known.incarnation, from: name };
  hearDead(pool, goodbye);
  pool.sendPacket(known.address, [encodeMessage(goodbye)]);
  if (prunes) pool.forget(name);
}

/** Declares suspects failed when their suspicion has expired. */
export function expireSuspicions(pool: Pool): void {
  for (const [name, suspicion] of pool.suspicions)
    if (suspicion.deadlineMs <= pool.nowMs)
      hearDead(pool, { type: "dead", name, incarnation: suspicion.incarnation, from: pool.name });
}

export function reap(pool: Pool): void {
  const { reconnectTimeoutMs, tombstoneTimeoutMs } = pool.options.profile;
  for (const member of pool.members.values()) {
    const limitMs = member.state === "failed" ? reconnectTimeoutMs : tombstoneTimeoutMs;
    if (isReachable(member) || pool.nowMs - member.sinceMs < limitMs) continue;
    pool.forget(member.name);
    pool.emit({ type: "member", news: "reap", member });
  }
}
