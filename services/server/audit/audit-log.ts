import { type AuditEvent, type AuditFilter, DenialBudget, isFilteredOut } from "#core/audit";
import { type Clock, err, failureOf, type Logger, ok, type Result, type TimerHandle, type Timers } from "#core/base";
import { ChainFiles, type FileOptions } from "./chain-files.ts";

/** The maximum number of logged denials per ten minutes for one address without a valid token. */
const ADDRESS_DENIALS_MAX = 300;
/** The maximum number of logged denials per ten minutes for all callers without a valid token. */
const ANONYMOUS_DENIALS_MAX = 1000;
/** The maximum number of logged denials per ten minutes for one token. */
const TOKEN_DENIALS_MAX = 1000;
/** The maximum number of logged denials per ten minutes for all tokens together. */
const KNOWN_DENIALS_MAX = 10_000;

const SYNC_MS = 1000;
const SUMMARY_MS = 10_000;

export interface AuditOptions extends FileOptions {
  /** Whether an action is refused unless it can be recorded first. */
  readonly isEnforced: boolean;
  readonly filters: readonly AuditFilter[];
}

interface AuditPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
}

/** Writes audit events to hash-chained files, applying the configured filters and the budgets for denials. */
export class AuditLog {
  readonly #options: AuditOptions;
  readonly #ports: AuditPorts;
  readonly #files: ChainFiles;
  readonly #anonymous = new DenialBudget({ each: ADDRESS_DENIALS_MAX, all: ANONYMOUS_DENIALS_MAX });
  readonly #known = new DenialBudget({ each: TOKEN_DENIALS_MAX, all: KNOWN_DENIALS_MAX });
  /** The number of events that could not be written since the last successful write. */
  #lost = 0;
  #syncTimer: TimerHandle | undefined;
  #summaryTimer: TimerHandle | undefined;

  private constructor(options: AuditOptions, ports: AuditPorts) {
    this.#options = options;
    this.#ports = ports;
    this.#files = new ChainFiles(options, ports.clock);
  }

  static open(options: AuditOptions, ports: AuditPorts): Result<AuditLog> {
    const log = new AuditLog(options, ports);
    try {
      log.#write({ event: "started", discardedBytes: log.#files.recover() });
      log.#logAnchor("audit log opened");
      return ok(log);
    } catch (error) {
      return err("io", `audit log ${options.path}: ${failureOf(error).message}`, {
        hint: "set path in the sink of the audit block to a file that the agent can write",
      });
    }
  }

  /**
   * Records that an action begins, and returns the sequence number of the line if one was written. If this fails, the
   * action must not run.
   */
  announce(event: AuditEvent, isBudgeted: boolean): Result<number | undefined> {
    if (!this.#options.isEnforced || isFilteredOut(event, this.#options.filters)) return ok(undefined);
    // An event that exceeds the budget is not written, and its action runs anyway. While writes fail, the budget is
    // ignored, because a caller could otherwise avoid the refusal below by using it up.
    if (isBudgeted && this.#lost === 0 && !this.#isWithinBudget(event)) return ok(undefined);
    if (this.#write(event)) return ok(this.#files.last.sequence);
    return err("unavailable", "the request was not carried out, because the audit log cannot be written", {
      hint: "the log of the server says why; its disk may be full",
    });
  }

  /**
   * Records an event. Events that anybody can cause must be budgeted, because a flood of them would rotate the others
   * out of the log.
   */
  record(event: AuditEvent, isBudgeted: boolean): void {
    if (isFilteredOut(event, this.#options.filters)) return;
    if (!isBudgeted || this.#isWithinBudget(event)) this.#write(event);
    else this.#suppress(event);
  }

  async close(): Promise<void> {
    this.#summaryTimer?.cancel();
    this.#summarize();
    this.#write({ event: "stopped" });
    this.#syncTimer?.cancel();
    await this.#sync();
    this.#logAnchor("audit log closed");
  }

  #budgetOf({ caller, address }: AuditEvent): [budget: DenialBudget, sender: string] {
    return caller.kind === "anonymous" ? [this.#anonymous, address] : [this.#known, caller.accessor];
  }

  #isWithinBudget(event: AuditEvent): boolean {
    const [budget, sender] = this.#budgetOf(event);
    return budget.admits(sender, this.#ports.clock.monotonicMs());
  }

  #suppress(event: AuditEvent): void {
    const [budget, sender] = this.#budgetOf(event);
    budget.suppress(sender);
    this.#summaryTimer ??= this.#ports.timers.after(SUMMARY_MS, () => this.#summarize());
  }

  #summarize(): void {
    this.#summaryTimer = undefined;
    for (const suppressed of [this.#anonymous.takeSuppressed(), this.#known.takeSuppressed()])
      if (suppressed.count > 0) this.#write({ event: "suppressed", ...suppressed }, suppressed.count);
  }

  #write(fields: object, eventCount = 1): boolean {
    try {
      if (this.#lost > 0) this.#files.append({ event: "lost", count: this.#lost });
      this.#lost = 0;
      this.#files.append(fields);
      this.#syncTimer ??= this.#ports.timers.after(SYNC_MS, () => void this.#sync());
      return true;
    } catch (error) {
      if (this.#lost === 0) this.#logError("the audit log cannot be written", error);
      this.#lost += eventCount;
      return false;
    }
  }

  async #sync(): Promise<void> {
    const synced = this.#files.last;
    await this.#files.sync().catch((error: unknown) => this.#logError("the audit log cannot be synced", error));
    const isBehind = this.#files.last !== synced;
    this.#syncTimer = isBehind ? this.#ports.timers.after(SYNC_MS, () => void this.#sync()) : undefined;
  }

  #logAnchor(message: string): void {
    const { sequence, hash } = this.#files.last;
    this.#ports.logger.log("info", message, { path: this.#options.path, anchor: `${sequence}:${hash}` });
  }

  #logError(message: string, error: unknown): void {
    this.#ports.logger.log("error", message, { path: this.#options.path, error: failureOf(error).message });
  }
}
