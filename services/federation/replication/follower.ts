import { backoffMs, err, type Failure, ok, type Result } from "#core/base";
import type { Authority, SharedRow } from "#core/model";
import { batchesWithoutSecrets, describeKey, Difference, type Page, sourceOf, type Step } from "#core/sharing";
import type { LocalRules } from "./local-rules.ts";
import { messages, POLL_MS, type Pulled } from "./messages.ts";
import { Secrets, withoutSecrets } from "./secrets.ts";

const PULL_BACKOFF = { firstMs: 100, longestMs: 5000 };
const PULL_TIMEOUT_MS = POLL_MS + 5000;
const TRANSFER_PAGES_MAX = 20_000;
const NAMED_LOSSES_MAX = 5;
const INTERRUPTED = err("cancelled", "the transfer of the rules was interrupted");

/** Copies the rules from the authority, until the authority changes or this server stops leading. */
export class Follower {
  /** The reason why the latest transfer has failed. */
  problem: Failure | undefined;
  contactAtMs: number | undefined;
  readonly secrets: Secrets;
  readonly #local: LocalRules;
  readonly #authority: Authority | null;
  readonly #signal: AbortSignal;

  constructor(local: LocalRules, signal: AbortSignal) {
    this.secrets = new Secrets(local, signal);
    this.#local = local;
    this.#authority = local.authority;
    this.#signal = signal;
  }

  async run(): Promise<void> {
    const local = this.#local;
    const { regions, configured, random, logger } = local.ports;
    const source = sourceOf(local.state, regions.own, configured);
    if (source === undefined) return;
    let failures = 0;
    while (!this.#signal.aborted) {
      const { contacts } = local;
      const copied = await this.#transfer(source);
      if (this.#signal.aborted) return;
      const problem = copied.ok ? undefined : copied.failure;
      if (problem && problem.message !== this.problem?.message)
        logger.log("warn", `the shared rules cannot be copied from region "${source}": ${problem.message}`, {
          hint: problem.hint,
        });
      this.problem = problem;
      if (problem) {
        await local.until(() => local.contacts !== contacts, backoffMs(PULL_BACKOFF, failures++, random), this.#signal);
      } else {
        failures = 0;
        this.secrets.fetchInBackground(source);
      }
    }
  }

  async #transfer(source: string): Promise<Result<unknown>> {
    const { regions, store, clock } = this.#local.ports;
    const [difference, cursor] = [new Difference(), this.#local.state?.cursor ?? null];
    const options = { timeoutMs: PULL_TIMEOUT_MS, signal: this.#signal };
    let page: Page | null = null;
    for (let pages = 0; pages < TRANSFER_PAGES_MAX; pages++) {
      const pulled: Result<Pulled> = await regions.send(
        source,
        messages.pull,
        { authority: this.#authority, cursor, page },
        options,
      );
      if (!pulled.ok) return pulled;
      if (this.#signal.aborted) return INTERRUPTED;
      this.contactAtMs = clock.monotonicMs();
      if (pulled.value.authority.id !== this.#authority?.id) return this.#learnOf(pulled.value.authority, source);
      difference.add(store(), pulled.value.rows ?? [], pulled.value.isScan);
      page = pulled.value.next;
      if (!page) return this.#finish(difference, pulled.value, source);
    }
    return err("too_large", "the rules change faster than they can be copied", {
      hint: "check the link between the regions",
    });
  }

  /** Handles an answer from an unexpected authority. If this region adopts it, a new follower replaces this one. */
  async #learnOf(other: Authority, source: string): Promise<Result<unknown>> {
    const learnt = await this.#local.learn(other, source);
    if (!learnt.ok || this.#signal.aborted) return learnt;
    return err("conflict", `region "${source}" has other rules than before, probably because it has lost its data`, {
      hint: "choose the region whose rules should apply with `drover operator region authority set -force`",
    });
  }

  async #finish(difference: Difference, last: Pulled, source: string): Promise<Result<unknown>> {
    const { state, ports } = this.#local;
    difference.complete(ports.store());
    const losses = state?.hasJoined ? [] : difference.losses(ports.store());
    if (losses.length > 0) return refuseLosses(losses, ports.regions.own, last.authority.region);
    const steps = difference.steps(ports.store());
    const isAtCursor =
      state?.cursor?.historyId === last.cursor?.historyId && state?.cursor?.index === last.cursor?.index;
    const written = isAtCursor && steps[0]?.rows.length === 0 ? ok(undefined) : await this.#write(steps, last);
    if (!written.ok || last.authority.region !== ports.regions.own) return written;
    // This is the last chance to get missing secrets, because an authority copies from nobody.
    for (const keys of batchesWithoutSecrets(ports.store())) {
      const fetched = await this.secrets.fetch(keys, source);
      if (!fetched.ok) return fetched;
    }
    // The previous authority accepts no more writes, so this region now has every write that was acknowledged there.
    return this.#signal.aborted ? INTERRUPTED : this.#local.adopt(last.authority, "holder");
  }

  async #write(steps: readonly Step[], { authority, cursor, isBootstrapped }: Pulled): Promise<Result<unknown>> {
    let stagedBefore = 0;
    let usesKeyring = true;
    for (const step of steps) {
      const encrypted: SharedRow[] | undefined = usesKeyring ? await this.secrets.encryptInTime(step.rows) : undefined;
      usesKeyring = encrypted !== undefined;
      if (this.#signal.aborted) return INTERRUPTED;
      const position = { stagedBefore, isStaged: step.isStaged, cursor: step === steps.at(-1) ? cursor : null };
      const payload = {
        ...position,
        authorityId: authority.id,
        rows: encrypted ?? withoutSecrets(step.rows),
        isBootstrapped,
      };
      const written = await this.#local.ports.propose({ name: "rulesCopy", payload });
      if (!written.ok) return written;
      stagedBefore = step.isStaged ? stagedBefore + step.rows.length : 0;
    }
    return ok(undefined);
  }
}

function refuseLosses(keys: readonly string[], own: string, authority: string): Result<never> {
  const more = keys.length > NAMED_LOSSES_MAX ? ` and ${keys.length - NAMED_LOSSES_MAX} more` : "";
  const named = keys.slice(0, NAMED_LOSSES_MAX).map(describeKey).join(", ") + more;
  return err("conflict", `region "${own}" has rules of its own that replication would delete or replace: ${named}`, {
    hint: `copy what you need to "${authority}", then run \`drover operator region authority set -region ${own} -force ${authority}\``,
  });
}
