import { join } from "node:path";
import { err, failureOf, ok, type Result, retryClass } from "#core/base";
import type { WorkloadIdentity } from "#core/model";
import { events } from "#core/runner";
import { interpolate } from "#client/task";
import { sleep, untilAborted } from "#client/waiting";
import { sendChangeSignal } from "./change-signal.ts";
import type { HookMemory, HookResult, TaskContext } from "./contract.ts";
import { destinationOnNode } from "./destination.ts";
import { writeToken } from "./token-file.ts";

/** The time for which a restarting task waits for a new token. After that, it starts with its previous token. */
const RESTART_PATIENCE_MS = 2_000;
const RENEWAL_MS_MIN = 5_000;
/** The longest time for which a renewal waits for the driver. Half the life of a token may be too long for a timer. */
const DRIVER_PATIENCE_MS = 3_600_000;
const RETRY_FIRST_MS = 500;
const RETRY_MS_MAX = 15_000;
/** The maximum time between checks of a token's age. Tokens expire by the wall clock, which may jump during a wait. */
const CLOCK_CHECK_MS = 30_000;

export interface StoredToken {
  readonly name: string;
  readonly token: string;
  /**
   * The time at which the token was received. During a renewal it is 0 until the task has been notified. The token then
   * looks overdue, so the next agent repeats an interrupted renewal.
   */
  readonly receivedMs: number;
}

/** Provides one identity to one run of a task, until the signal of the context aborts. */
export class TaskIdentity {
  readonly #block: WorkloadIdentity;
  readonly #context: TaskContext;
  readonly #memory: HookMemory<readonly StoredToken[]>;

  constructor(block: WorkloadIdentity, context: TaskContext, memory: HookMemory<readonly StoredToken[]>) {
    this.#block = block;
    this.#context = context;
    this.#memory = memory;
  }

  async prepare(): Promise<HookResult> {
    const token = await this.#tokenForStart();
    if (!token.ok) return { ok: false, failure: { message: this.#named(token.failure.message), recoverable: true } };
    const written = this.#writeFile(token.value);
    if (!written.ok) {
      const { message, code } = written.failure;
      return { ok: false, failure: { message: this.#named(message), recoverable: code === "io" } };
    }
    return ok(this.#block.env ? { env: { [variableOf(this.#block)]: token.value } } : {});
  }

  keepRenewing(): void {
    if (this.#block.ttlNs > 0) this.#renewForever().catch((thrown: unknown) => this.#warn(failureOf(thrown).message));
  }

  /**
   * Asks for a new token, and falls back to the stored one. A new token is preferred, because the key that signed the
   * stored one may have been removed.
   */
  async #tokenForStart(): Promise<Result<string>> {
    const stored = this.#stored;
    const signed = await (stored ? this.#ask(RESTART_PATIENCE_MS) : this.#askUntilAnswered());
    if (signed.ok) this.#store(signed.value, this.#context.environment.clock.nowMs());
    if (signed.ok || !stored) return signed;
    this.#warn(`the task starts with its previous token: ${signed.failure.message}`);
    return ok(stored.token);
  }

  async #renewForever(): Promise<void> {
    const { environment, signal } = this.#context;
    let lastProblem = "";
    while (!signal.aborted) {
      const renewed = this.#remainingMs() > 0 ? ok(undefined) : await this.#renew();
      const problem = renewed.ok ? "" : renewed.failure.message;
      if (problem !== "" && problem !== lastProblem) this.#warn(`the token cannot be renewed: ${problem}`);
      lastProblem = problem;
      await sleep(
        environment.timers,
        renewed.ok ? Math.min(this.#remainingMs(), CLOCK_CHECK_MS) : RETRY_MS_MAX,
        signal,
      );
    }
  }

  /** Returns the time until half of the token's life is over. */
  #remainingMs(): number {
    const ageMs = this.#context.environment.clock.nowMs() - (this.#stored?.receivedMs ?? 0);
    return ageMs < 0 ? 0 : Math.max(0, this.#halfLifeMs - ageMs);
  }

  get #halfLifeMs(): number {
    return Math.max(this.#block.ttlNs / 2e6, RENEWAL_MS_MIN);
  }

  async #renew(): Promise<Result<void>> {
    const token = await this.#askUntilAnswered();
    if (!token.ok) return token;
    const receivedMs = this.#context.environment.clock.nowMs();
    const written = this.#writeFile(token.value);
    if (!written.ok) return written;
    this.#store(token.value, 0);
    const overdue = new AbortController();
    // The wait for an absent driver must not let the token expire. The next renewal tells the task instead.
    const patienceMs = Math.min(this.#halfLifeMs, DRIVER_PATIENCE_MS);
    const timer = this.#context.environment.timers.after(patienceMs, () => overdue.abort());
    const isTold = await this.#tellTask(overdue.signal).finally(() => timer.cancel());
    return ok(isTold ? this.#store(token.value, receivedMs) : undefined);
  }

  /** Returns false if the driver was still away when `overdue` aborted. */
  async #tellTask(overdue: AbortSignal): Promise<boolean> {
    const { changeMode, changeSignal } = this.#block;
    const { control, signal } = this.#context;
    if (changeMode !== "restart" && changeMode !== "signal") return true;
    const runId = await control.running();
    if (runId === undefined || signal.aborted) return true;
    const reason = this.#named("new token acquired");
    if (changeMode === "restart") {
      await untilAborted(overdue, control.restart(reason));
      return !overdue.aborted;
    }
    this.#context.emit(events.signaling(changeSignal, reason));
    const waiting = { ...this.#context, signal: AbortSignal.any([signal, overdue]) };
    const sent = await sendChangeSignal(waiting, runId, changeSignal);
    if (sent?.ok === false && sent.failure.code !== "not_found")
      this.#warn(`${changeSignal} cannot be sent: ${sent.failure.message}`);
    return sent !== undefined;
  }

  async #askUntilAnswered(): Promise<Result<string>> {
    const { environment, signal } = this.#context;
    for (let delayMs = RETRY_FIRST_MS; ; delayMs = Math.min(delayMs * 2, RETRY_MS_MAX)) {
      const signed = await this.#ask(RETRY_MS_MAX);
      if (signed.ok || retryClass(signed.failure.code) === "never") return signed;
      if (delayMs === RETRY_FIRST_MS) this.#warn(`waiting for a server to sign the token: ${signed.failure.message}`);
      await sleep(environment.timers, delayMs * (1 - environment.random.fraction() / 2), signal);
    }
  }

  async #ask(limitMs: number): Promise<Result<string>> {
    const { environment, allocation, task, signal } = this.#context;
    if (signal.aborted) return STOPPED;
    const over = new AbortController();
    signal.addEventListener("abort", () => over.abort(), { signal: over.signal });
    const signed = await Promise.race([
      environment.signIdentity({ allocId: allocation.id, task: task.name, name: this.#block.name }, over.signal),
      sleep(environment.timers, limitMs, over.signal).then(() => err("timeout", "no server has answered")),
    ]).finally(() => over.abort());
    return this.#context.signal.aborted ? STOPPED : signed;
  }

  #writeFile(token: string): Result<unknown> {
    if (!this.#block.file) return ok(undefined);
    const context = this.#context;
    const { name, filepath } = this.#block;
    const usual = join(context.taskPlaces.secrets, name === "default" ? "nomad_token" : `nomad_${name}.jwt`);
    const path = filepath === "" ? usual : destinationOnNode(interpolate(filepath, context.scope()), context);
    return writeToken(context, path, token);
  }

  get #stored(): StoredToken | undefined {
    return this.#memory.state?.find(({ name }) => name === this.#block.name);
  }

  /**
   * Saves a token. A failure to write is ignored, because this agent still remembers the token and the next agent can
   * ask for a new one.
   */
  #store(token: string, receivedMs: number): void {
    const { name } = this.#block;
    const others = (this.#memory.state ?? []).filter((stored) => stored.name !== name);
    if (!this.#context.signal.aborted) this.#memory.save([...others, { name, token, receivedMs }]);
  }

  #warn(message: string): void {
    if (!this.#context.signal.aborted) this.#context.emit(events.hookMessage(this.#named(message)));
  }

  #named(message: string): string {
    return `Identity[${this.#block.name}]: ${message}`;
  }
}

const STOPPED = err("cancelled", "the task was stopped");

/** Returns the name of an identity's environment variable. Dashes are replaced, because shells drop such variables. */
export function variableOf({ name }: WorkloadIdentity): string {
  return name === "default" ? "NOMAD_TOKEN" : `NOMAD_TOKEN_${name.replaceAll("-", "_")}`;
}
