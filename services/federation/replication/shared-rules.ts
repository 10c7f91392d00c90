import { err, failure, type Failure, messageWithHint, ok, type Result } from "#core/base";
import { useOfShared } from "#core/fsm";
import type { AuthorityView, ReplicationStatus } from "#core/model";
import { describeKey, Journal, sharedKey } from "#core/sharing";
import type { ChangeSet } from "#core/store";
import { CatchUp } from "./catch-up.ts";
import { Follower } from "./follower.ts";
import { giveUp, moveAuthority, take } from "./handover.ts";
import { LocalRules } from "./local-rules.ts";
import { MESSAGE_TIMEOUT_MS, messages, type Report } from "./messages.ts";
import type { ReplicationPorts } from "./ports.ts";
import { LOST_DATA_HINT, Source } from "./source.ts";
import { statusOf } from "./status.ts";

/** The interval at which the leader tells the other regions which authority it knows, and drops unused leftovers. */
const ROUND_MS = 15_000;
const OPTIONS = { timeoutMs: MESSAGE_TIMEOUT_MS };
const NOT_HELD = failure("unavailable", "the region is named as the authority, but does not have the rules", {
  hint: LOST_DATA_HINT,
});

/** The replication of the shared rules, as the other parts of a server use it. */
export class SharedRules {
  readonly #ports: ReplicationPorts;
  readonly #local: LocalRules;
  readonly #source: Source;
  readonly #catchUp: CatchUp;
  /** The leader's background work. It restarts when the authority or this region's role changes. */
  #duty: { readonly name: string; readonly stop: AbortController; readonly follower: Follower } | undefined;

  constructor(ports: ReplicationPorts) {
    const [local, { regions }] = [new LocalRules(ports), ports];
    this.#ports = ports;
    this.#local = local;
    this.#source = new Source(local);
    this.#catchUp = new CatchUp(local);
    regions.answer(messages.pull, (pull, { from, signal }) => this.#source.pull(pull, from, signal));
    regions.answer(messages.head, ({ authority }, { from }) =>
      local.learn(authority, from).then(() => this.#source.head(from)),
    );
    regions.answer(messages.secrets, ({ keys }, { from }) => this.#source.secrets(keys ?? [], from));
    regions.answer(messages.report, ({ authority }, { from }) =>
      local.learn(authority, from).then(() => ok(this.#report())),
    );
    regions.answer(messages.giveUp, (appointment, { from }) => giveUp(local, appointment, from));
    regions.answer(messages.take, (appointment, { from, signal }) => take(local, appointment, from, signal));
    regions.answer(messages.use, ({ key }, { from }) =>
      ok({ use: (from === local.authoritativeRegion && useOfShared(ports.store(), key)) || "" }),
    );
    regions.onChange((region) => {
      local.noteContact();
      if (this.#duty && region !== regions.own && regions.isReachable(region)) void this.#exchange(region);
    });
  }

  get authority(): AuthorityView {
    return { authoritativeRegion: this.#local.authoritativeRegion, epoch: this.#local.authority?.epoch ?? 0 };
  }

  lead(isLeader: boolean): void {
    if (isLeader === (this.#duty !== undefined)) return;
    this.#duty?.stop.abort();
    this.#duty = undefined;
    if (!isLeader) return;
    this.#source.beginTerm();
    this.#beginDuty();
  }

  changed(changes: ChangeSet): void {
    this.#local.changed(changes);
    if (changes.command !== "authorityChange" || !this.#duty || this.#duty.name === this.#dutyName) return;
    this.#ports.logger.log("info", "the authority for the shared rules has changed", {
      ...this.authority,
      role: this.#local.state?.role,
    });
    this.#duty.stop.abort();
    this.#beginDuty();
  }

  stateReplaced(): void {
    this.#local.journal = new Journal(this.#ports.store());
    this.#local.wake();
  }

  /**
   * Waits a short time until this server has all rules that the authority has now. It does not wait while the authority
   * is known to be away, unless the caller has just had an answer from it.
   */
  catchUp(hasAnswered = false): Promise<void> {
    if (hasAnswered) this.#catchUp.resume();
    return this.#catchUp.wait();
  }

  async setAuthority(region: string, isForced: boolean): Promise<Result<AuthorityView>> {
    const moved = await moveAuthority(this.#local, region, isForced);
    return moved.ok ? ok(this.authority) : moved;
  }

  async status(): Promise<ReplicationStatus> {
    const { regions } = this.#ports;
    const others = await Promise.all(
      this.#local.otherRegions.map(async (region) => [region, await this.#exchange(region)] as const),
    );
    const own = this.#report();
    const reports = new Map([...others, [regions.own, ok(own)] as const]);
    return { ...this.authority, regions: regions.names().map((region) => statusOf(region, reports, own)) };
  }

  /**
   * Refuses to delete a namespace or a pool that another region uses. A region that does not answer cannot prevent the
   * deletion, and keeps the row for as long as it needs it.
   */
  async refuseDeletion(kind: "namespace" | "node pool", name: string): Promise<Result<never> | undefined> {
    const { regions, store } = this.#ports;
    const key = sharedKey(kind, name);
    if (!(kind === "namespace" ? store().namespaces : store().nodePools).get(name)) return undefined;
    const asked = this.#local.otherRegions.filter((region) => regions.isReachable(region));
    const answers = await Promise.all(asked.map((region) => regions.send(region, messages.use, { key }, OPTIONS)));
    const uses = answers.map((answer) => (answer.ok ? answer.value.use : ""));
    const use = uses.find(Boolean);
    if (use === undefined) return undefined;
    const users = asked.filter((_, position) => uses[position] === use).join(" ");
    return err("invalid", `1 error occurred:\n\t* ${describeKey(key)} has ${use} in regions: [${users}]\n\n`, {
      hint: "remove them in those regions first; `-region` selects a region",
    });
  }

  /**
   * Consults the other regions before the first ACL bootstrap, which anybody may request. This region may be an
   * authority that has lost its data, and a new management token would then let a stranger replace the rules
   * everywhere. If another region reports the earlier authority, this region stores it, and the state machine refuses
   * the bootstrap. This method itself refuses only if a region that has `forwarded` the request does not answer.
   */
  async refuseBootstrap(forwarded: readonly string[]): Promise<Result<never> | undefined> {
    const { regions, store } = this.#ports;
    if (this.#local.state || store().tableIndex("acl_token_bootstrap") > 0) return undefined;
    const asked = this.#local.otherRegions.filter((region) => regions.isReachable(region));
    const reports = await Promise.all(asked.map((region) => this.#exchange(region)));
    const silent = forwarded.find((region) => region !== regions.own && !reports[asked.indexOf(region)]?.ok);
    if (silent === undefined) return undefined;
    return err("unavailable", `region "${silent}" has not confirmed that access control is still to be set up`, {
      hint: `try again, or send the request to a server of region "${regions.own}"`,
    });
  }

  get #dutyName(): string {
    return `${this.#local.authority?.id} ${this.#local.isHolder}`;
  }

  #beginDuty(): void {
    const stop = new AbortController();
    const follower = new Follower(this.#local, stop.signal);
    this.#duty = { name: this.#dutyName, stop, follower };
    void follower.run();
    void this.#repeatRounds(stop.signal);
  }

  async #repeatRounds(signal: AbortSignal): Promise<void> {
    const { regions, store, propose } = this.#ports;
    while (!signal.aborted) {
      for (const region of this.#local.otherRegions) if (regions.isReachable(region)) void this.#exchange(region);
      if (this.#local.state?.leftovers?.some((key) => useOfShared(store(), key) === undefined))
        await propose({ name: "leftoversDrop", payload: {} });
      await this.#local.until(() => false, ROUND_MS, signal);
    }
  }

  /** Tells a region which authority this one knows, and learns from its answer. */
  async #exchange(region: string): Promise<Result<Report>> {
    const report = await this.#ports.regions.send(
      region,
      messages.report,
      { authority: this.#local.authority },
      OPTIONS,
    );
    if (report.ok) await this.#local.learn(report.value.authority, region);
    return report;
  }

  #report(): Report {
    const { authority, authoritativeRegion: follows, isHolder, state } = this.#local;
    const { problem, contactAtMs, secrets } = this.#duty?.follower ?? {};
    const reason: Failure | undefined =
      problem ?? secrets?.problem ?? (follows === this.#ports.regions.own && !isHolder ? NOT_HELD : undefined);
    return {
      authority,
      follows,
      isHolder,
      hasCopy: Boolean(state?.cursor) && !secrets?.problem,
      problem: reason ? messageWithHint(reason) : "",
      lastContactNs: contactAtMs === undefined ? null : Math.round(this.#ports.clock.monotonicMs() - contactAtMs) * 1e6,
      followers: isHolder ? this.#source.followers() : null,
    };
  }
}
