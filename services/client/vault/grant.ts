import { type Failure, type Result, Secret, shortId } from "#core/base";
import { isLeaseGone, type LeaseStep, type LeaseTerm, nextLeaseStep, renewedTerm, type VaultBody } from "#core/leases";
import { Alarm } from "./alarm.ts";
import type { VaultCluster } from "./cluster.ts";
import type { VaultCaller } from "./contract.ts";
import type { GrantRecord, VaultRecords } from "./records.ts";

/** Attempts during an outage do not count. */
const REVOCATION_ATTEMPTS_MAX = 100;
/** Timers do not count the time for which a machine was suspended. */
const CLOCK_CHECK_MS = 30_000;

interface Step extends LeaseStep {
  readonly part: "tokenTerm" | "secretTerm";
  readonly term: LeaseTerm;
}

/** Renews a token and its secret while tasks hold them, and revokes them afterwards. */
export class Grant {
  /** These functions are called when the grant is retired. */
  readonly listeners = new Set<() => void>();
  readonly #cluster: VaultCluster;
  readonly #records: VaultRecords;
  readonly #alarm: Alarm;
  #record: GrantRecord;
  #failures = 0;
  #problem: string | undefined;

  constructor(record: GrantRecord, cluster: VaultCluster, records: VaultRecords) {
    this.#record = record;
    this.#cluster = cluster;
    this.#records = records;
    this.#alarm = new Alarm(cluster.ports.timers);
  }

  get record(): GrantRecord {
    return this.#record;
  }

  get caller(): VaultCaller {
    return { token: new Secret(this.#record.token), namespace: this.#record.namespace };
  }

  /** Vault revokes a lease together with its token, so the earlier end counts. */
  get endMs(): number {
    return Math.min(this.#record.tokenTerm?.endMs ?? Infinity, this.#record.secretTerm?.endMs ?? Infinity);
  }

  get isUsable(): boolean {
    return !this.#record.isRetired && this.#record.holders.length > 0 && this.#nowMs < this.endMs;
  }

  get problem(): string | undefined {
    return this.#problem;
  }

  get nextStep(): Step | undefined {
    const steps = (["tokenTerm", "secretTerm"] as const).flatMap((part) => {
      const term = this.#record[part];
      return term ? [{ ...nextLeaseStep(term), part, term }] : [];
    });
    return steps.sort((left, right) => left.atMs - right.atMs)[0];
  }

  change(changes: Partial<GrantRecord>): void {
    if (this.#alarm.isStopped()) return;
    this.#record = { ...this.#record, ...changes };
    this.#records.write(this.#record);
    this.#alarm.ring();
  }

  retire(): void {
    if (this.#record.isRetired) return;
    this.change({ isRetired: true });
    for (const listener of this.listeners) listener();
  }

  /** Resolves when the grant has been revoked, or when the agent stops. */
  async maintain(): Promise<void> {
    while (this.#isHeld) await (this.#record.isRetired ? this.#awaitEnd() : this.#takeStep());
    if (!this.#record.isBorrowed) await this.#revoke();
    if (!this.#alarm.isStopped()) this.#records.remove(this.#record);
    this.close();
  }

  close(): void {
    this.#alarm.stop();
  }

  get #isHeld(): boolean {
    return this.#record.holders.length > 0 && !this.#alarm.isStopped();
  }

  get #nowMs(): number {
    return this.#cluster.ports.clock.nowMs();
  }

  async #takeStep(): Promise<void> {
    const step = this.nextStep;
    if (!step) return this.#alarm.sleep(Infinity);
    const { clock } = this.#cluster.ports;
    // The monotonic deadline keeps the step on time if somebody sets the clock back.
    const deadlineMs = clock.monotonicMs() + Math.min(step.atMs - this.#nowMs, step.term.fullMs);
    const remainingMs = (): number => Math.min(deadlineMs - clock.monotonicMs(), step.atMs - this.#nowMs);
    while (remainingMs() > 0) {
      await this.#alarm.sleep(Math.min(remainingMs(), CLOCK_CHECK_MS));
      if (!this.#isHeld || this.#record.isRetired) return;
    }
    return step.event === "renew" ? this.#renew(step) : this.retire();
  }

  async #renew({ part, term }: Step): Promise<void> {
    const [askedMs, increment] = [this.#nowMs, Math.round(term.fullMs / 1000)];
    const answer = await (part === "tokenTerm"
      ? this.#post("auth/token/renew-self", { increment })
      : this.#postForLease("sys/leases/renew", { increment, lease_id: this.#record.leaseId }));
    if (!answer.ok) return this.#renewalFailed(answer.failure);
    this.#failures = 0;
    this.#problem = undefined;
    this.change({ [part]: renewedTerm(term, askedMs, (answer.value.auth ?? answer.value).lease_duration ?? 0) });
  }

  async #renewalFailed(failure: Failure): Promise<void> {
    this.#problem = failure.message;
    if (isLeaseGone(failure) || this.#nowMs >= this.endMs) this.retire();
    else if (this.#isHeld) await this.#cluster.pause(this.#alarm, this.#failures++, this.endMs - this.#nowMs);
  }

  /** An expired grant remains during an outage, because `on_outage` depends on its end. */
  async #awaitEnd(): Promise<void> {
    const remainingMs = this.endMs - this.#nowMs;
    if (remainingMs > 0 && remainingMs !== Infinity) return this.#alarm.sleep(remainingMs);
    if (this.#cluster.outage === undefined) await this.#cluster.check();
    if (this.#cluster.outage === undefined) this.change({ holders: [] });
    else if (this.#isHeld) await this.#cluster.pause(this.#alarm, 0);
  }

  async #revoke(): Promise<void> {
    let failures = 0;
    while (!this.#alarm.isStopped()) {
      const revoked = await this.#postForLease("auth/token/revoke-self", {});
      // Vault denies the request if the token is already gone. A batch token can only expire.
      if (revoked.ok || revoked.failure.code === "denied" || revoked.failure.message.includes("batch token")) return;
      if (this.#cluster.outage === undefined && ++failures === REVOCATION_ATTEMPTS_MAX)
        return this.#cluster.ports.logger.log(
          "warn",
          `a token of allocation ${shortId(this.#record.allocId)} is left to expire: ${revoked.failure.message}`,
        );
      await this.#cluster.pause(this.#alarm, failures);
    }
  }

  #postForLease(path: string, json: object): Promise<Result<VaultBody>> {
    return this.#cluster.leaseUpkeep(this.#record, { ...this.caller, path, json }, () => !this.#alarm.isStopped());
  }

  #post(path: string, json: object): Promise<Result<VaultBody>> {
    return this.#cluster.upkeep(this.#record.allocId, { ...this.caller, path, json });
  }
}
