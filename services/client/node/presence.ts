import {
  type Clock,
  type Failure,
  type Logger,
  type Random,
  type Result,
  type TimerHandle,
  type Timers,
} from "#core/base";
import type { Node } from "#core/model";
import type { Lease, NodeCredentials, PresenceLink } from "#client/link";

const REGISTER_RETRY_MS = 15_000;
const FIRST_RETRY_MS = 250;
const TTL_MIN_MS = 100;
const PENDING_RETRY_MS = 5000;
/** The time after the end of a lease in which the node may still be saved. It is twice the default `heartbeat_grace`. */
const GRACE_MS = 20_000;
const GRACE_RETRY_MS = 1000;
/** A search for another server needs this long to connect and to ask. */
const PATIENCE_MIN_MS = 1000;
/** An answer that takes longer than this has waited for a stalled agent, and its lease has been running meanwhile. */
const ANSWER_MS = 10_000;

export interface PresenceOptions {
  readonly link: PresenceLink;
  readonly credentials: NodeCredentials;
  readonly node: () => Node;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  /** Called whenever a server has answered. A late answer counts as a contact that took place `agoMs` earlier. */
  readonly onReached: (agoMs: number) => void;
  /** The shortest `stop_on_client_after` of this node's allocations, if any has one. */
  readonly silenceLimitMs: () => number | undefined;
  /** Called after each registration with the answer of the servers. */
  readonly onRegistered: (lease: Lease) => void;
}

/**
 * Keeps the node registered and sends its heartbeats. If the servers may have considered the node lost for some time,
 * it registers again and is not ready until `ready` is called again. The servers must receive its reports first;
 * otherwise they would start finished work again.
 */
export class Presence {
  readonly #options: PresenceOptions;
  #timer: TimerHandle | undefined;
  #patience: TimerHandle | undefined;
  #isRegistered = false;
  /** Whether the servers have yet to store the latest registration. Its repetitions serve as heartbeats. */
  #isPending = false;
  #isReady = false;
  #failures = 0;
  /** Increases with every change of the node, so that a change during a registration is not lost. */
  #wanted = 0;
  #underway = false;
  /** The value of `silenceLimitMs` for which the next heartbeat was scheduled. */
  #plannedLimitMs = Infinity;
  #ttlMs: number | undefined;
  #leaseCount = 0;
  #leaseEnd = { monotonicMs: Infinity, wallMs: Infinity };
  #askedAt = { monotonicMs: 0, wallMs: 0 };

  constructor(options: PresenceOptions) {
    this.#options = options;
  }

  /** The age of the latest heartbeat that a server has answered, and the TTL that the server granted in its answer. */
  get lastHeartbeat(): { readonly ageMs: number; readonly ttlMs: number } | undefined {
    const ttlMs = this.#ttlMs;
    if (ttlMs === undefined) return undefined;
    return { ageMs: this.#options.clock.monotonicMs() + ttlMs - this.#leaseEnd.monotonicMs, ttlMs };
  }

  get isReady(): boolean {
    return this.#isReady;
  }

  /** Whether the last heartbeat is so recent that the servers cannot have marked the node as down. */
  get hasLease(): boolean {
    return this.#ttlMs !== undefined && !this.#hasLapsed();
  }

  /** A number that changes whenever the node gains or loses its lease. A renewal in time does not change it. */
  get leaseEpoch(): number {
    return 2 * this.#leaseCount - Number(this.hasLease);
  }

  /** Replaces an expired lease at once. After the machine has slept, the next heartbeat may be a long time away. */
  renew(): void {
    if (this.#hasLapsed()) this.#soon(0);
  }

  start(): void {
    void this.#beat();
  }

  /**
   * Call this when the node has received its allocations and the servers have its reports. The node can then get more
   * allocations.
   */
  ready(): void {
    if (this.#isReady || !this.#isRegistered) return;
    this.#isReady = true;
    this.#soon(0);
  }

  /**
   * Call this when a server has answered another request. If the node is waiting to retry its registration, it retries
   * at once.
   */
  reached(): void {
    if (!this.#isRegistered) this.#soon(0);
  }

  /** Call this when the description of the node has changed. */
  changed(): void {
    this.#wanted++;
    this.#isRegistered = false;
    this.#soon(0);
  }

  /**
   * Call this when the allocations have changed. If the shortest `stop_on_client_after` has become shorter, the
   * scheduled heartbeat may come too late, so a heartbeat is sent at once.
   */
  allocationsChanged(): void {
    const limitMs = this.#options.silenceLimitMs() ?? Infinity;
    if (limitMs >= this.#plannedLimitMs) return;
    this.#plannedLimitMs = limitMs;
    this.#soon(0);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#patience?.cancel();
  }

  #soon(delayMs: number): void {
    if (this.#options.signal.aborted) return;
    this.#timer?.cancel();
    this.#timer = this.#options.timers.after(delayMs, () => void this.#beat());
  }

  async #beat(): Promise<void> {
    if (this.#underway) return;
    this.#underway = true;
    if (this.#hasLapsed()) this.#startOver();
    const wasReady = this.#isReady;
    this.#limitPatience();
    this.#askedAt = { monotonicMs: this.#options.clock.monotonicMs(), wallMs: this.#options.clock.nowMs() };
    const lease = await (this.#isRegistered && !this.#isPending ? this.#heartbeat() : this.#register());
    this.#patience?.cancel();
    this.#underway = false;
    if (this.#options.signal.aborted) return;
    if (!lease.ok) return this.#failed(lease.failure);
    this.#failures = 0;
    const isBehind = !this.#isRegistered || wasReady !== this.#isReady || this.#sinceAskedMs() > ANSWER_MS;
    const longestMs = this.#isPending ? PENDING_RETRY_MS : Infinity;
    this.#soon(isBehind ? 0 : Math.min(this.#nextMs(lease.value), longestMs));
  }

  /** A short `stop_on_client_after` would expire before the link gives up on a silent server by itself. */
  #limitPatience(): void {
    const { link, timers, silenceLimitMs } = this.#options;
    const limitMs = silenceLimitMs();
    if (limitMs === undefined) return;
    this.#patience = timers.after(Math.max(PATIENCE_MIN_MS, Math.min(limitMs / 8, REGISTER_RETRY_MS)), () => {
      link.seekFasterServer?.();
      this.#limitPatience();
    });
  }

  async #register(): Promise<Result<Lease>> {
    const wanted = this.#wanted;
    const lease = await this.#options.link.register(this.#options.node(), this.#options.signal);
    if (!lease.ok || this.#options.signal.aborted) return lease;
    const message = this.#ttlMs === undefined ? "the node is registered" : "the node is registered again";
    this.#note(lease.value);
    const isRepetition = this.#isRegistered;
    this.#isRegistered = wanted === this.#wanted;
    this.#isPending = lease.value.isPending === true;
    if (this.#failures > 0) this.#options.logger.log("info", message);
    if (this.#isPending && isRepetition) return lease;
    if (this.#isPending)
      this.#options.logger.log(
        "info",
        "the servers have not stored the node's description yet, so it will be sent again",
      );
    this.#options.onRegistered(lease.value);
    return lease;
  }

  async #heartbeat(): Promise<Result<Lease>> {
    const status = this.#isReady ? "ready" : "initializing";
    const lease = await this.#options.link.heartbeat({ ...this.#options.credentials, status }, this.#options.signal);
    if (lease.ok) this.#note(lease.value);
    return lease;
  }

  #note({ heartbeatTtlMs }: Lease): void {
    const { clock } = this.#options;
    if (!this.hasLease) this.#leaseCount++;
    const ageMs = this.#sinceAskedMs();
    const leftMs = heartbeatTtlMs - Math.max(0, ageMs - ANSWER_MS);
    this.#leaseEnd = { monotonicMs: clock.monotonicMs() + leftMs, wallMs: clock.nowMs() + leftMs };
    this.#ttlMs = heartbeatTtlMs;
    // The servers cannot have marked the node as down before one TTL had passed since its request.
    this.#options.onReached(Math.max(0, ageMs - heartbeatTtlMs));
  }

  /** The wall clock counts too, because the monotonic one stands still while the machine sleeps. */
  #sinceAskedMs(): number {
    const { clock } = this.#options;
    return Math.max(clock.monotonicMs() - this.#askedAt.monotonicMs, clock.nowMs() - this.#askedAt.wallMs);
  }

  /** Whether the lease has expired, which happens if this process or the machine was suspended for too long. */
  #hasLapsed(): boolean {
    const { clock } = this.#options;
    return clock.monotonicMs() > this.#leaseEnd.monotonicMs || clock.nowMs() > this.#leaseEnd.wallMs;
  }

  #startOver(): void {
    this.#isRegistered = false;
    this.#isReady = false;
  }

  #failed({ message, hint }: Failure): void {
    const what = this.#isRegistered ? "heartbeat" : "registration";
    this.#options.logger.log("warn", `${what} failed: ${message}`, hint === undefined ? {} : { hint });
    this.#startOver();
    const backoffMs = Math.min(FIRST_RETRY_MS * 2 ** this.#failures++, this.#longestPauseMs());
    this.#soon(backoffMs / 2 + this.#options.random.below(Math.ceil(backoffMs / 2) + 1));
  }

  /** A longer pause could let `stop_on_client_after` expire, or get the node marked as down, although the servers are back. */
  #longestPauseMs(): number {
    const leftMs = this.#leaseEnd.monotonicMs - this.#options.clock.monotonicMs();
    const forLeaseMs = leftMs > -GRACE_MS ? Math.max(leftMs, GRACE_RETRY_MS) : Infinity;
    return Math.min(REGISTER_RETRY_MS, forLeaseMs, (this.#options.silenceLimitMs() ?? Infinity) / 10);
  }

  /**
   * Returns the delay until the next heartbeat, which is sent well before the lease expires. The delay is random, so
   * that not all nodes send their heartbeats at once.
   */
  #nextMs(lease: Lease): number {
    this.#plannedLimitMs = this.#options.silenceLimitMs() ?? Infinity;
    const ttlMs = Math.max(TTL_MIN_MS, Math.min(lease.heartbeatTtlMs, this.#plannedLimitMs / 2));
    return ttlMs / 2 + this.#options.random.below(Math.ceil(ttlMs / 3));
  }
}
