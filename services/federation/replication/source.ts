import { err, ok, type Result, Secret, utf8Decode, uuidFrom } from "#core/base";
import type { RegionReplication, RulesCursor, SharedRow } from "#core/model";
import { describeKey, headOf, isContinued, readPage, readShared, SECRETS_AT_ONCE_MAX } from "#core/sharing";
import type { LocalRules } from "./local-rules.ts";
import { POLL_MS, type Pull, type Pulled, type SentSecrets } from "./messages.ts";

export const LOST_DATA_HINT =
  "if it has lost its data, name another region with `drover operator region authority set -force`";
const NS_PER_MS = 1_000_000;
/** The fields of an answer that only names the authority. */
const NO_ROWS = { rows: null, isScan: false, next: null, cursor: null, isBootstrapped: false };

/** Serves the rules to the other regions while this one is the authority. */
export class Source {
  readonly #local: LocalRules;
  readonly #followers = new Map<string, { readonly cursor: RulesCursor | null; readonly contactAtMs: number }>();
  #history: RulesCursor = { historyId: "", index: 0 };

  constructor(local: LocalRules) {
    this.#local = local;
  }

  /**
   * Begins the history of a new leader. It is written at once, so that it precedes that leader's first change in the
   * log.
   */
  beginTerm(): void {
    const { random, store } = this.#local.ports;
    this.#followers.clear();
    this.#history = { historyId: "", index: store().lastIndex };
    if (this.#local.state && this.#local.state.role !== "follower") void this.#writeHistory(uuidFrom(random));
  }

  async pull({ authority: sent, cursor, page }: Pull, from: string, signal: AbortSignal): Promise<Result<Pulled>> {
    const local = this.#local;
    const isFounding = !sent && !local.state && local.isHolder;
    const learnt = await (isFounding
      ? local.appoint(local.ports.regions.own, "holder", null)
      : local.learn(sent, from));
    const { authority } = local;
    if (!authority) return learnt.ok ? this.#refusal() : learnt;
    if (authority.id !== sent?.id) return ok({ ...NO_ROWS, authority });
    const ready = await this.#ensureHistory(from);
    if (!ready.ok) return ready;
    this.#followers.set(from, { cursor, contactAtMs: local.ports.clock.monotonicMs() });
    const hasNews = (): boolean => !local.isHolder || !cursor || !this.#isCurrent(cursor);
    if (!page) await local.until(hasNews, POLL_MS, signal);
    if (local.authority?.id !== authority.id) return ok({ ...NO_ROWS, authority: local.authority ?? authority });
    if (!this.#serves(from)) return this.#refusal();
    const store = local.ports.store();
    const content = readPage(store, local.journal, cursor, page);
    if (!content.ok) return content;
    const position = { authority, cursor: headOf(store), isBootstrapped: store.tableIndex("acl_token_bootstrap") > 0 };
    return ok({
      ...content.value,
      ...position,
      rows: await Promise.all(content.value.rows.map((row) => this.#withClearSecret(row))),
    });
  }

  async head(from: string): Promise<Result<RulesCursor>> {
    const ready = await this.#ensureHistory(from);
    return ready.ok ? ok({ historyId: this.#history.historyId, index: this.#local.journal.lastIndex }) : ready;
  }

  async secrets(keys: readonly string[], from: string): Promise<Result<SentSecrets>> {
    if (!this.#serves(from)) return this.#refusal();
    const rows = keys.slice(0, SECRETS_AT_ONCE_MAX).map((key) => readShared(this.#local.ports.store(), key));
    const known = rows.filter(({ encrypted }) => encrypted?.keyId);
    return ok({ rows: await Promise.all(known.map((row) => this.#withClearSecret(row))) });
  }

  /** Returns the replication lag of each region that has asked this leader for changes. */
  followers(): RegionReplication[] {
    const { journal, ports } = this.#local;
    const ageNs = (sinceMs: number): number => Math.round(ports.clock.monotonicMs() - sinceMs) * NS_PER_MS;
    return [...this.#followers].map(([region, { cursor, contactAtMs }]) => {
      const pending = cursor && isContinued(ports.store(), journal, cursor) ? [...journal.after(cursor.index)] : null;
      const lagNs = pending && (pending[0] ? ageNs(pending[0].notedAtMs) : 0);
      const status = pending?.length === 0 ? "current" : "behind";
      return {
        region,
        status,
        pendingChanges: pending?.length ?? null,
        lagNs,
        lastContactNs: ageNs(contactAtMs),
        problem: "",
      };
    });
  }

  #isCurrent(cursor: RulesCursor): boolean {
    const { journal, ports } = this.#local;
    const isLatest = cursor.historyId === this.#history.historyId && cursor.index >= journal.lastIndex;
    return isLatest && isContinued(ports.store(), journal, cursor);
  }

  #serves(region: string): boolean {
    const { state } = this.#local;
    return state?.role === "holder" || (state?.role === "giver" && state.authority.region === region);
  }

  /** Fails unless this region serves `from`. Otherwise it makes sure that the log contains this leader's history. */
  async #ensureHistory(from: string): Promise<Result<unknown>> {
    if (!this.#serves(from)) return this.#refusal();
    const { store, random } = this.#local.ports;
    const historyId = this.#history.historyId || uuidFrom(random);
    return headOf(store()).historyId === historyId ? ok(undefined) : this.#writeHistory(historyId);
  }

  #writeHistory(historyId: string): Promise<Result<unknown>> {
    this.#history = { ...this.#history, historyId };
    return this.#local.ports.propose({ name: "historyBegin", payload: this.#history });
  }

  /**
   * Decrypts the secret of a row. If that fails, the row is sent without its secret, because failing the transfer would
   * also block the replication of revoked tokens.
   */
  async #withClearSecret({ key, content, encrypted }: SharedRow): Promise<NonNullable<Pulled["rows"]>[number]> {
    const { secrets, logger } = this.#local.ports;
    const clear = encrypted && (await secrets.decrypt(encrypted, key));
    if (clear?.ok === false)
      logger.log("warn", `${describeKey(key)} is replicated without its secret: ${clear.failure.message}`);
    return { key, content, secret: clear?.ok ? new Secret(utf8Decode(clear.value)) : null };
  }

  #refusal(): Result<never> {
    return err("unavailable", `region "${this.#local.ports.regions.own}" does not hold the shared rules`, {
      hint: LOST_DATA_HINT,
    });
  }
}
