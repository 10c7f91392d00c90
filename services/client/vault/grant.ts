import { type Result, Secret, shortId } from "#core/base";
import { isLeaseGone, type LeaseStep, type LeaseTerm, nextLeaseStep, renewedTerm, type VaultBody } from "#core/leases";
import { sleep } from "#client/waiting";
import { Alarm } from "./alarm.ts";
import type { VaultCluster } from "./cluster.ts";
import type { VaultCaller } from "./contract.ts";
import type { GrantRecord, VaultRecords } from "./records.ts";

/** The maximum number of attempts to revoke a token. Attempts during an outage do not count. */
const REVOCATION_ATTEMPTS_MAX = 100;
/** The longest sleep before the clock is checked again, because timers stand still while a machine is suspended. */
const CLOCK_CHECK_MS = 30_000;
/** The maximum time to wait for the last renewal of a grant that seems to have ended. */
const LAST_RENEWAL_MS = 5_000;

const PARTS = ["tokenTerm", "secretTerm"] as const;
type Part = (typeof PARTS)[number];

/**
 * The renewal state of the token or of the secret. Each has its own, so that a renewal that hangs or fails does not
 * delay the other.
 */
interface Upkeep {
  readonly alarm: Alarm;
  /** The end of the term by the monotonic clock, which stays right if somebody sets the wall clock back. */
  deadlineMs: number;
  renewal?: Promise<void> | undefined;
  problem?: string | undefined;
  isGone?: boolean;
}

/**
 * A grant is a Vault token, optionally with a secret that was obtained with it. This class renews both while tasks hold
 * them, and revokes them afterwards. A retired grant is due for replacement and is no longer handed out.
 */
export class Grant {
  /** These functions are called when the grant is retired. */
  readonly listeners = new Set<() => void>();
  readonly #cluster: VaultCluster;
  readonly #records: VaultRecords;
  readonly #alarm: Alarm;
  readonly #upkeep: Readonly<Record<Part, Upkeep>>;
  #record: GrantRecord;

  constructor(record: GrantRecord, cluster: VaultCluster, records: VaultRecords) {
    const { clock, timers } = cluster.ports;
    this.#record = record;
    this.#cluster = cluster;
    this.#records = records;
    this.#alarm = new Alarm(timers);
    // The remaining time is capped at the full term, because the clock may have been set back since the record was
    // stored.
    const upkeepOf = (term: LeaseTerm | undefined): Upkeep => ({
      alarm: new Alarm(timers),
      deadlineMs: clock.monotonicMs() + (term ? Math.min(term.endMs - clock.nowMs(), term.fullMs) : Infinity),
    });
    this.#upkeep = { tokenTerm: upkeepOf(record.tokenTerm), secretTerm: upkeepOf(record.secretTerm) };
  }

  get record(): GrantRecord {
    return this.#record;
  }

  get caller(): VaultCaller {
    return { token: new Secret(this.#record.token), namespace: this.#record.namespace };
  }

  /**
   * The end of the token or of the secret, whichever is earlier, because Vault revokes a lease along with its token.
   */
  get endMs(): number {
    return Math.min(...this.#terms.map(({ term }) => term.endMs));
  }

  get isUsable(): boolean {
    return !this.#record.isRetired && this.#record.holders.length > 0 && this.#nowMs < this.endMs;
  }

  get problem(): string | undefined {
    return this.#upkeep.tokenTerm.problem ?? this.#upkeep.secretTerm.problem;
  }

  get nextStep(): LeaseStep | undefined {
    return this.#terms.map(({ term }) => nextLeaseStep(term)).sort((left, right) => left.atMs - right.atMs)[0];
  }

  change(changes: Partial<GrantRecord>): void {
    if (this.#alarm.isStopped()) return;
    const aheadMs = this.#cluster.ports.clock.monotonicMs() - this.#nowMs;
    for (const part of PARTS) {
      const term = changes[part];
      if (term && term !== this.#record[part]) this.#upkeep[part].deadlineMs = term.endMs + aheadMs;
    }
    this.#record = { ...this.#record, ...changes };
    this.#records.write(this.#record);
    for (const alarm of this.#alarms) alarm.ring();
  }

  retire(): void {
    if (this.#record.isRetired) return;
    this.change({ isRetired: true });
    for (const listener of this.listeners) listener();
  }

  /** Tries once to renew a grant that seems to have ended, because the wall clock may only have jumped forward. */
  async tryLastRenewal(): Promise<void> {
    const ended = this.#terms.filter(({ term }) => term.endMs <= this.#nowMs);
    if (!this.#isHeld || this.#record.isRetired || ended.some(({ term }) => term.renewal !== "possible")) return;
    const over = new AbortController();
    const renewals = Promise.all(ended.map(({ part, term }) => this.#renew(part, term)));
    await Promise.race([renewals, sleep(this.#cluster.ports.timers, LAST_RENEWAL_MS, over.signal)]);
    over.abort();
  }

  /** Resolves when the grant has been revoked, or when the agent stops. */
  async maintain(): Promise<void> {
    // Renewals run in the background. One may be queued behind others that hang, which must not delay the expiry or the
    // revocation of the grant.
    for (const part of PARTS) void this.#keepRenewed(part);
    while (this.#isHeld) await this.#awaitEnd();
    if (!this.#record.isBorrowed) await this.#revoke();
    if (!this.#alarm.isStopped()) this.#records.remove(this.#record);
    this.close();
  }

  close(): void {
    for (const alarm of this.#alarms) alarm.stop();
  }

  get #alarms(): Alarm[] {
    return [this.#alarm, ...PARTS.map((part) => this.#upkeep[part].alarm)];
  }

  get #isHeld(): boolean {
    return this.#record.holders.length > 0 && !this.#alarm.isStopped();
  }

  get #nowMs(): number {
    return this.#cluster.ports.clock.nowMs();
  }

  get #terms(): { readonly part: Part; readonly term: LeaseTerm }[] {
    return PARTS.flatMap((part) => {
      const term = this.#termOf(part);
      return term ? [{ part, term }] : [];
    });
  }

  /** Returns the term of a part. It ends when either the wall clock or the monotonic clock says so. */
  #termOf(part: Part): LeaseTerm | undefined {
    const term = this.#record[part];
    const remainingMs = this.#upkeep[part].deadlineMs - this.#cluster.ports.clock.monotonicMs();
    return term && { ...term, endMs: Math.min(term.endMs, Math.ceil(this.#nowMs + remainingMs)) };
  }

  /**
   * Whether a part must still be renewed. The token of a retired secret must be, because the secret has to stay valid
   * until its lease ends.
   */
  #needsUpkeep(part: Part): boolean {
    if (!this.#isHeld || this.#upkeep[part].isGone) return false;
    const { isRetired, tokenTerm, secretTerm } = this.#record;
    return !isRetired || (part === "tokenTerm" && secretTerm !== undefined && tokenTerm?.renewal === "possible");
  }

  async #keepRenewed(part: Part): Promise<void> {
    const upkeep = this.#upkeep[part];
    let failures = 0;
    for (let term = this.#termOf(part); term && this.#needsUpkeep(part); term = this.#termOf(part)) {
      const { event, atMs } = nextLeaseStep(term);
      if (this.#nowMs < atMs) await upkeep.alarm.sleep(Math.min(atMs - this.#nowMs, CLOCK_CHECK_MS));
      else if (event === "replace") this.retire();
      else {
        await this.#renew(part, term);
        if (upkeep.problem === undefined) failures = 0;
        else if (this.#needsUpkeep(part)) await this.#cluster.pause(upkeep.alarm, failures++);
      }
    }
  }

  /** Starts a renewal, or waits for the one that is already under way. */
  #renew(part: Part, term: LeaseTerm): Promise<void> {
    const upkeep = this.#upkeep[part];
    return (upkeep.renewal ??= this.#askForRenewal(part, term).finally(() => (upkeep.renewal = undefined)));
  }

  async #askForRenewal(part: Part, term: LeaseTerm): Promise<void> {
    const { clock } = this.#cluster.ports;
    const [startMs, increment] = [clock.monotonicMs(), Math.round(term.fullMs / 1000)];
    const { allocId, leaseId } = this.#record;
    const answer = await (part === "tokenTerm"
      ? this.#cluster.upkeep(allocId, { ...this.caller, path: "auth/token/renew-self", json: { increment } })
      : this.#postForLease("sys/leases/renew", { increment, lease_id: leaseId }, () => this.#needsUpkeep(part)));
    this.#upkeep[part].problem = answer.ok ? undefined : answer.failure.message;
    if (answer.ok) {
      const askedMs = Math.round(this.#nowMs - (clock.monotonicMs() - startMs));
      this.change({ [part]: renewedTerm(term, askedMs, (answer.value.auth ?? answer.value).lease_duration ?? 0) });
    } else if (isLeaseGone(answer.failure)) {
      this.#upkeep[part].isGone = true;
      this.retire();
    }
  }

  /**
   * Takes one step towards the end of the grant: waits for its expiry, retires it, or drops its holders. An expired
   * grant is kept during an outage, because `on_outage` needs to know when it ended.
   */
  async #awaitEnd(): Promise<void> {
    const remainingMs = this.endMs - this.#nowMs;
    if (remainingMs === Infinity && !this.#record.isRetired) return this.#alarm.sleep(Infinity);
    if (remainingMs > 0 && remainingMs !== Infinity) return this.#alarm.sleep(Math.min(remainingMs, CLOCK_CHECK_MS));
    if (this.#cluster.outage !== undefined) return this.#cluster.pause(this.#alarm, 0);
    if (!this.#record.isRetired) return this.#retireUnlessRenewed();
    await this.#cluster.check();
    if (this.#cluster.outage === undefined) this.change({ holders: [] });
  }

  async #retireUnlessRenewed(): Promise<void> {
    await this.tryLastRenewal();
    if (!this.#isHeld || this.#record.isRetired || this.isUsable || this.#cluster.outage !== undefined) return;
    const what = `a ${this.#record.leaseId ? "lease" : "token"} of allocation ${shortId(this.#record.allocId)}`;
    const reason = this.problem ?? "it was not renewed in time";
    this.#cluster.ports.logger.log("warn", `${what} has ended before it was replaced: ${reason}`);
    this.retire();
  }

  async #revoke(): Promise<void> {
    let failures = 0;
    while (!this.#alarm.isStopped()) {
      const revoked = await this.#postForLease("auth/token/revoke-self", {}, () => !this.#alarm.isStopped());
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

  #postForLease(path: string, json: object, isWanted: () => boolean): Promise<Result<VaultBody>> {
    return this.#cluster.leaseUpkeep(this.#record, { ...this.caller, path, json }, isWanted);
  }
}
