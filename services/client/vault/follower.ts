import { err, type Failure, ok, type Result, type TimerHandle } from "#core/base";
import { type ReadBudget, refusedRetryMs, rereadDelayMs, type SecretRequest, type VaultBody } from "#core/leases";
import { encodeValue } from "#core/wire";
import { Alarm } from "./alarm.ts";
import type { VaultCluster } from "./cluster.ts";
import type { SecretObserver, SecretStatus, SecretWatch, VaultTask } from "./contract.ts";
import type { Grant } from "./grant.ts";
import type { LastAnswers } from "./last-answers.ts";
import { OverdueLease } from "./overdue-lease.ts";
import { LOGGING_IN, type Reading, type SecretReader } from "./reader.ts";

/** A request to replace a lease is reported as failed if it is still unanswered this long after the lease has ended. */
const REPLACEMENT_PATIENCE_MS = 10_000;
const NO_ANSWER = err("unavailable", "Vault has not answered yet; check the system behind this path");

/** The last thing that the observer has been told. */
type Told =
  | { readonly kind: "nothing" | "absence" | "refusal" }
  | { readonly kind: "secret"; readonly content: string };

export interface FollowerParts {
  readonly task: VaultTask;
  readonly cluster: VaultCluster;
  readonly reader: SecretReader;
  readonly answers: LastAnswers;
  /** The followers of the task whose secret is missing or refused. */
  readonly refused: Set<SecretFollower>;
  readonly budget: ReadBudget;
}

/** Follows one secret for one observer. Stopping it leaves the lease alone, because the task may still use the secret. */
export class SecretFollower implements SecretWatch {
  readonly #parts: FollowerParts;
  readonly #request: SecretRequest;
  readonly #key: string;
  readonly #observer: SecretObserver;
  readonly #alarm: Alarm;
  readonly #refreshes: (() => void)[] = [];
  #grant: Grant | undefined;
  #overdue: OverdueLease | undefined;
  #told: Told = { kind: "nothing" };
  #next: SecretStatus["next"];
  #problem: string | undefined;
  #failures = 0;

  constructor(parts: FollowerParts, request: SecretRequest, observer: SecretObserver) {
    this.#parts = parts;
    this.#request = request;
    this.#key = parts.reader.keyOf(request);
    this.#observer = observer;
    this.#alarm = new Alarm(parts.cluster.ports.timers);
  }

  async follow(): Promise<void> {
    while (!this.#alarm.isStopped()) {
      const refreshes = this.#refreshes.splice(0);
      const read = await this.#read();
      for (const done of refreshes) done();
      if (this.#refreshes.length === 0) await (read.ok ? this.#awaitChange(read.value) : this.#awaitRetry());
    }
    for (const done of this.#refreshes) done();
  }

  stop(): void {
    // Another follower may be using the answer by now, so it must not be released twice.
    if (this.#alarm.isStopped()) return;
    this.#alarm.stop();
    this.#overdue?.cancel();
    this.#parts.refused.delete(this);
    this.#parts.answers.release(this.#key);
  }

  status(): SecretStatus {
    const step = this.#grant?.isUsable ? this.#grant.nextStep : this.#next;
    const endMs = this.#grant?.endMs;
    return {
      next: step && { event: step.event, atMs: step.atMs },
      leaseEndMs: endMs === Infinity ? undefined : endMs,
      problem: this.#parts.cluster.outage ?? this.#problem ?? this.#grant?.problem,
    };
  }

  async refresh(): Promise<void> {
    if (this.#alarm.isStopped()) return;
    this.#alarm.ring();
    await new Promise<void>((done) => this.#refreshes.push(done));
  }

  async #read(): Promise<Result<Reading>> {
    const { reader, answers } = this.#parts;
    const last = answers.get(this.#key);
    // After a restart of the agent, the task may hold a lease that this follower has not delivered yet.
    const leaseEndMs = (this.#grant ?? reader.held(this.#key)?.grant)?.endMs ?? Infinity;
    const patience = leaseEndMs === Infinity ? undefined : this.#reportSilenceAfter(leaseEndMs);
    const read = await reader
      .read(this.#request, this.#key, last !== undefined && !last.lease_id)
      .finally(() => patience?.cancel());
    if (this.#alarm.isStopped()) return read;
    this.#parts.refused.delete(this);
    const result = read.ok ? this.#deliver(read.value) : read;
    this.#problem = result.ok ? undefined : result.failure.message;
    if (!result.ok) this.#report(result.failure);
    this.#followReplacement(result, leaseEndMs);
    return result;
  }

  #reportSilenceAfter(leaseEndMs: number): TimerHandle {
    const { clock, timers } = this.#parts.cluster.ports;
    const delayMs = Math.max(0, leaseEndMs - clock.nowMs()) + REPLACEMENT_PATIENCE_MS;
    return timers.after(delayMs, () => this.#followReplacement(NO_ANSWER, leaseEndMs));
  }

  /**
   * Tracks failed attempts to replace a lease. It ignores outages, which have their own events, and logins that are
   * still in progress.
   */
  #followReplacement(result: Result<Reading>, leaseEndMs: number): void {
    const { task, cluster } = this.#parts;
    if (result.ok) {
      this.#overdue?.cancel();
      this.#overdue = undefined;
      return;
    }
    if (cluster.outage !== undefined || result === LOGGING_IN || this.#alarm.isStopped()) return;
    if (leaseEndMs !== Infinity) this.#overdue ??= new OverdueLease(leaseEndMs, task, this.#observer, cluster.ports);
    this.#overdue?.failed(result.failure.message);
  }

  #deliver(reading: Reading): Result<Reading> {
    const { body, grant } = reading;
    const content = encodeValue([body.lease_id ?? "", body.data ?? null, body.auth ?? null]);
    const kept = this.#parts.answers.set(this.#key, body, content.length);
    if (!kept.ok) return kept;
    this.#grant = grant;
    this.#tellSecret(content, body);
    return ok(reading);
  }

  #tellSecret(content: string, body: VaultBody): void {
    if (this.#told.kind === "secret" && this.#told.content === content) return;
    this.#told = { kind: "secret", content };
    this.#observer.changed(body);
  }

  #tellAbsence(): void {
    if (this.#told.kind === "absence") return;
    this.#told = { kind: "absence" };
    this.#observer.changed(undefined);
  }

  #report(failure: Failure): void {
    if (failure.code === "unavailable") return this.#deliverLastGood();
    this.#parts.refused.add(this);
    this.#parts.answers.delete(this.#key);
    const isRead = this.#request.kind === "read" || this.#request.kind === "list";
    if (failure.code === "not_found" && isRead) return this.#tellAbsence();
    // The observer must hear of the next success, even if the secret is the same as before.
    this.#told = { kind: "refusal" };
    this.#observer.failed(failure);
  }

  #deliverLastGood(): void {
    const { cluster, reader, answers } = this.#parts;
    if (this.#told.kind !== "nothing" || cluster.outage === undefined) return;
    const body = answers.get(this.#key);
    const last = reader.held(this.#key) ?? (body && { body });
    if (last) this.#deliver(last);
  }

  async #awaitChange({ body, grant }: Reading): Promise<void> {
    const { config, ports } = this.#parts.cluster;
    this.#failures = 0;
    if (!grant) return this.#sleep("read", rereadDelayMs(body, config.rereadMs * (1 - ports.random.fraction() / 10)));
    if (grant.isUsable) await this.#alarm.sleep(Infinity, grant.listeners);
  }

  #awaitRetry(): Promise<void> {
    const { outage, listeners, ports } = this.#parts.cluster;
    const refusedCount = this.#parts.refused.has(this) ? this.#parts.refused.size : 0;
    if (outage === undefined) return this.#sleep("retry", refusedRetryMs(this.#failures++, refusedCount, ports.random));
    this.#next = undefined;
    return this.#alarm.sleep(Infinity, listeners);
  }

  async #sleep(event: "read" | "retry", delayMs: number): Promise<void> {
    const { budget, cluster } = this.#parts;
    await this.#sleepExactly(event, delayMs);
    // A refresh that a user has requested and the replacement of a lease are exempt from the read budget.
    if (this.#refreshes.length > 0 || this.#grant || this.#alarm.isStopped()) return;
    const waitMs = budget.reserveMs(cluster.ports.clock.monotonicMs());
    if (waitMs > 0) await this.#sleepExactly(event, waitMs);
  }

  #sleepExactly(event: "read" | "retry", delayMs: number): Promise<void> {
    this.#next = { event, atMs: Math.round(this.#parts.cluster.ports.clock.nowMs() + delayMs) };
    return this.#alarm.sleep(delayMs);
  }
}
