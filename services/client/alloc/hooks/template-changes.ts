import { err, failureOf, ok, type Result } from "#core/base";
import { type EventDraft, events } from "#core/runner";
import { formatDuration } from "#core/values";
import type { ChangeCommand } from "#core/template";
import { interpolate } from "#client/task";
import { timeLimit } from "#client/waiting";
import { meansAbsence, outlastAbsence, waitingEvent } from "../driver-absence.ts";
import { sendChangeSignal } from "./change-signal.ts";
import type { TaskContext } from "./contract.ts";
import { outlastNodeTrouble } from "./node-trouble.ts";

const SCRIPT_TIMEOUT_MS = 5_000;
const SCRIPT_TIMEOUT_MS_MAX = 86_400_000;
/** A script whose driver goes away this often while it runs may be the cause of that, and counts as failed. */
const SCRIPT_OUTAGES_MAX = 5;

/** Tells a task that its templates have changed, as their `change_mode` says. Each action waits until the task runs. */
export class TemplateChanges {
  readonly #context: TaskContext;
  /** The queued actions, keyed by what they do, so that several changes in a row cause only one action. */
  readonly #waiting = new Map<unknown, Promise<void>>();
  /**
   * The restarts and signals that are still needed. The set is cleared when the task starts, because the task then
   * reads the newest files anyway.
   */
  readonly #unseen = new Set<string>();
  #last: Promise<void> = Promise.resolve();
  #obstacle: string | undefined;

  constructor(context: TaskContext) {
    this.#context = context;
  }

  /** The reason why the queued actions cannot be carried out at the moment, if their driver is away. */
  get obstacle(): string | undefined {
    return this.#obstacle;
  }

  /** Notes that the task is about to start with the newest files. */
  starting(): void {
    this.#unseen.clear();
  }

  restart(): Promise<void> {
    return this.#unlessSeen("restart", async (runId) => {
      // The restart would wait for the driver too, but the status of the templates would not show that.
      if (await this.#awaitDriver(runId, "restart the task"))
        await this.#context.control.restart("Template with change_mode restart re-rendered");
    });
  }

  signal(signal: string): Promise<void> {
    return this.#unlessSeen(signal, async (runId) => {
      this.#context.emit(events.signaling(signal, "Template re-rendered"));
      const sent = await sendChangeSignal(this.#context, runId, signal, (event) => this.#waitsFor(event));
      if (!sent || sent.ok || sent.failure.code === "not_found") return;
      this.#context.emit(events.hookFailed(`Template failed to send signal ${signal}: ${sent.failure.message}`));
    });
  }

  runScript(script: ChangeCommand): Promise<void> {
    return this.#enqueue(script, async (runId) => {
      const ran = await this.#runDespiteOutages(runId, script);
      // A script that ended together with its task has not failed.
      if (!ran || (await this.#context.control.running()) !== runId) return;
      const what = `script ${script.command} with arguments [${script.args.join(" ")}]`;
      if (ran.ok) return this.#context.emit(events.hookMessage(`Template successfully ran ${what}`));
      this.#context.emit(events.hookFailed(`Template failed to run ${what}: ${ran.failure.message}`));
      if (script.failsTask)
        this.#context.control.fail(events.killingFailed("Template script failed, task is being killed"));
    });
  }

  #unlessSeen(key: string, act: (runId: string) => void | Promise<void>): Promise<void> {
    this.#unseen.add(key);
    return this.#enqueue(key, (runId) => (this.#unseen.delete(key) ? act(runId) : undefined));
  }

  #enqueue(key: unknown, act: (runId: string) => void | Promise<void>): Promise<void> {
    const waiting = this.#waiting.get(key);
    if (waiting) return waiting;
    this.#last = this.#last
      .then(() => this.#context.control.running())
      .then((runId) => {
        this.#waiting.delete(key);
        return runId === undefined ? undefined : act(runId);
      })
      .catch((thrown: unknown) => this.#context.emit(events.hookFailed(`template: ${failureOf(thrown).message}`)))
      .finally(() => (this.#obstacle = undefined));
    this.#waiting.set(key, this.#last);
    return this.#last;
  }

  /** Returns undefined if the run ends first. A script that an outage of the driver has cut off runs again. */
  async #runDespiteOutages(runId: string, script: ChangeCommand): Promise<Result<void> | undefined> {
    const what = `run ${script.command}`;
    for (let outages = 0; await this.#awaitDriver(runId, what); outages++) {
      const ran = await outlastNodeTrouble(this.#context, what, () => this.#execute(runId, script));
      if (!ran || ran.ok || outages === SCRIPT_OUTAGES_MAX) return ran;
      // An outage can look like an error, a timeout or an exit code, so only the driver can rule it out.
      const seen = await this.#context.driver.confirm?.(runId);
      if (!meansAbsence(seen)) return seen?.ok === false ? undefined : ran;
    }
    return undefined;
  }

  /** Waits while the driver is away, and returns whether the run is still alive. */
  async #awaitDriver(runId: string, what: string): Promise<boolean> {
    const { environment, driver, signal } = this.#context;
    const waits = (reason: string): void => this.#waitsFor(waitingEvent(what, reason));
    const confirm = async (): Promise<Result<void>> => (await driver.confirm?.(runId)) ?? ok(undefined);
    return (await outlastAbsence({ timers: environment.timers, signal, waits }, confirm))?.ok === true;
  }

  #waitsFor(event: EventDraft): void {
    this.#obstacle = event.displayMessage;
    this.#context.emit(event);
  }

  async #execute(runId: string, script: ChangeCommand): Promise<Result<void>> {
    const { environment, signal } = this.#context;
    const timeoutMs = Math.min(script.timeoutMs || SCRIPT_TIMEOUT_MS, SCRIPT_TIMEOUT_MS_MAX);
    const abort = new AbortController();
    const timer = timeLimit(environment.timers, timeoutMs, () => abort.abort());
    signal.addEventListener("abort", () => abort.abort(), { signal: abort.signal });
    try {
      const ran = await this.#runCommand(runId, [script.command, ...script.args], timeoutMs, abort.signal);
      return abort.signal.aborted ? err("timeout", `it took more than ${formatDuration(timeoutMs * 1e6)}`) : ran;
    } finally {
      timer.cancel();
      abort.abort();
    }
  }

  async #runCommand(
    runId: string,
    words: readonly string[],
    scriptTimeoutMs: number,
    signal: AbortSignal,
  ): Promise<Result<void>> {
    const { driver } = this.#context;
    if (!driver.exec) return err("invalid", `the driver "${driver.name}" cannot run commands`);
    const scope = this.#context.scope();
    const command = words.map((word) => interpolate(word, scope));
    const session = await driver.exec(runId, { command, terminal: undefined, scriptTimeoutMs }, signal);
    if (!session.ok) return session;
    session.value.stdin.end();
    session.value.stdout.resume();
    session.value.stderr.resume();
    const code = await session.value.exited;
    return code === 0 ? ok(undefined) : err("invalid", `it exited with code ${code}`);
  }
}
