import { relative } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { ok, type Random, type Result, type TimerHandle, type Timers } from "#core/base";
import type { Template, TemplateStatus } from "#core/model";
import {
  type Answer,
  type ChangeCommand,
  type Dependency,
  missingText,
  parseEnvFile,
  type Pass,
  type SetEffect,
  TemplateSet,
  withoutSecrets,
} from "#core/template";
import { Deliveries, deliveryKey } from "./deliveries.ts";
import { FileWatches } from "./file-watches.ts";
import type { TemplateMarks } from "./history.ts";
import { changeOf, type Item, memberOf, readItems } from "./items.ts";
import { type OutputOptions, writeOutput } from "./outputs.ts";
import { PassSizes } from "./pass-sizes.ts";
import type { Sandbox } from "./protocol.ts";
import { type Environment, type RenderingOptions, Renderings } from "./renderings.ts";
import { delayText, isNodeTrouble, RenderRetries, RETRIES_BEFORE_START, retryPauseMs } from "./retries.ts";
import type { TemplateSettings } from "./settings.ts";
import { ANONYMOUS_TEXT, expiryText, refusalText, statusOf } from "./status.ts";
import { type DependencySources, TaskWatches } from "./task-watches.ts";

/** Carries out what the templates require of the task. */
export interface TemplateObserver {
  /** All templates have been written, so the task can start. These variables must be added to its environment. */
  ready(environment: ReadonlyMap<string, string>): void;
  /** Reports that the task waits for values, as in `Missing: kv.block(a)`, or that they are available again. */
  missing(message: string): void;
  /** Warns the owner of the task, for example that a secret is about to stop working. */
  warn(message: string): void;
  restart(environment: ReadonlyMap<string, string>): void | Promise<void>;
  signal(signal: string): void | Promise<void>;
  runScript(script: ChangeCommand): void | Promise<void>;
  /** Returns the reason why the task cannot be told of changes at the moment, if there is one. */
  obstacle?(): string | undefined;
  /** Reports the marks to store, from which a restarted agent learns what the task has not been told yet. */
  delivered?(marks: TemplateMarks): void;
  /** The task must be stopped because a template failed. No other method is called afterwards. */
  failed(message: string): void;
}

export interface TemplatesOfTask extends OutputOptions {
  /** The `template` blocks of the task. References in their paths have already been replaced. */
  readonly templates: readonly Template[];
  readonly taskDirectory: string;
  /** The folder that all tasks of the allocation share. */
  readonly sharedDirectory: string;
  readonly environment: Readonly<Record<string, string>>;
  /** The variables of a running task whose values this agent does not know. Templates that read them keep their files. */
  readonly unknownVariables?: readonly string[] | undefined;
  /** The secrets that the task has from elsewhere, such as its tokens. They are redacted from messages. */
  readonly secrets?: readonly string[];
  /** Whether the task sees its folders as `/local`, `/secrets` and `/alloc`. */
  readonly isIsolated?: boolean;
  /** The marks that an earlier agent has stored: hashes of each template's last inputs and output. */
  readonly earlier?: TemplateMarks | undefined;
  /** Whether the task already runs, and must be told of what has changed since the earlier marks. */
  readonly isRunning?: boolean;
  readonly observer: TemplateObserver;
}

export interface TaskTemplatesOptions extends TemplatesOfTask, RenderingOptions {
  readonly settings?: TemplateSettings;
  readonly sources: DependencySources;
  readonly timers: Timers;
  readonly random: Random;
}

const MISSING_INTERVAL_MS = 3000;
/** While more than this many dependencies await their first answer, rendering happens only after a pause. */
const BURST_ANSWERS = 32;
const BURST_PAUSE_MS = 2000;
/** The maximum time that `renderNow` waits for fresh secrets, and then again for the files to be written. */
const REQUEST_WAIT_MS = 4000;

/** Manages the templates of one task: reads their sources, renders them, writes the results, and tells the observer. */
export class TaskTemplates {
  readonly #options: TaskTemplatesOptions;
  readonly #sandbox: Sandbox;
  readonly #items: ReadonlyMap<string, Item>;
  readonly #set: TemplateSet;
  readonly #watches: TaskWatches;
  readonly #environments = new Map<string, ReadonlyMap<string, string>>();
  readonly #timers = new Set<TimerHandle>();
  readonly #sizes: PassSizes;
  readonly #deliveries: Deliveries;
  readonly #renderings: Renderings;
  /** The templates whose newest output could not be written because of a fault of the node, each with its warning. */
  readonly #unwritten = new Map<string, string>();
  #retryTimer: TimerHandle | undefined;
  #writeRetries = 0;
  readonly #renderRetries = new RenderRetries();
  #lastRequest: Promise<unknown> = Promise.resolve();
  #waitingRequest: Promise<TemplateStatus[]> | undefined;
  #onIdle: (() => void) | undefined;
  #missingTimer: TimerHandle | undefined;
  #burstTimer: TimerHandle | undefined;
  /** Whether a template that lacks a value continues with the file that an earlier agent has written. */
  #keepsFiles = false;
  #starts = 0;
  /** The value of `#starts` when the task was last warned that its environment variables are out of date. */
  #warnedStart: number | undefined;
  #wake: TimerHandle | undefined;
  #lastMissing: readonly string[] = [];
  #hasWarnedOfToken = false;
  #isRendering = false;
  #hasEnded = false;

  private constructor(options: TaskTemplatesOptions, sandbox: Sandbox, items: readonly Item[]) {
    this.#options = options;
    this.#sandbox = sandbox;
    this.#items = new Map(items.map((item) => [item.id, item]));
    this.#renderings = new Renderings(options, sandbox);
    this.#sizes = new PassSizes(options.share);
    this.#deliveries = new Deliveries(options, () => void options.share.inTurn(() => this.#tellDelivered()));
    this.#watches = new TaskWatches(options, new FileWatches(sandbox, options.timers, options.share), {
      changed: (dependency, answer, isUrgent) => this.#receive(dependency, answer, isUrgent),
      expires: (dependency, text) => options.observer.warn(this.#clean(expiryText(this.#set, dependency, text))),
      failed: (reason) => this.#fail(`Template failed: ${reason}`),
    });
    const members = items.map((item) => memberOf(item, options.settings ?? {}));
    this.#set = new TemplateSet(members, {
      isRunning: options.isRunning === true,
      hasChanged: (id) => this.#renderings.history.hasChanged(id),
      wasUntold: (id) => options.earlier?.[id]?.untoldOutput !== undefined,
    });
  }

  /** Reads the sources of the templates. Fails if a source cannot be read, or if a path is outside the allocation. */
  static async prepare(options: TaskTemplatesOptions): Promise<Result<TaskTemplates>> {
    const roots = [options.taskDirectory, options.sharedDirectory];
    const sandbox: Sandbox = {
      base: options.taskDirectory,
      roots,
      isIsolated: options.isIsolated,
      readsAllFiles: options.settings?.readsAllFiles,
    };
    const items = await readItems(options.templates, sandbox, options.share);
    if (items.ok) return ok(new TaskTemplates(options, sandbox, items.value));
    options.share.close();
    return items;
  }

  start(): void {
    const { share } = this.#options;
    share.onEvicted = (reason) => this.#fail(`Template failed: ${reason}`);
    if (share.eviction) share.onEvicted(share.eviction);
    this.#step();
  }

  /** Notes that the task starts with the newest files, so that it needs no restart or signal for earlier changes. */
  starting(): void {
    this.#starts++;
    this.#deliveries.keepOnlyScripts();
    // This may be called from `ready`, before the actions of the same round have been added.
    queueMicrotask(() => this.#renderings.history.hasUntold && this.#tellDelivered());
  }

  /** Whether the templates must be prepared anew before the task starts with this environment. */
  usesOtherVariables(environment: Environment): boolean {
    return [...this.#items.values()].some((item) => this.#renderings.usesOtherVariables(item, environment));
  }

  /** Returns the status without letting many requests block the agent. */
  statusInTurn(task: string): Promise<TemplateStatus[]> {
    return this.#options.share.inTurn(() => this.status(task));
  }

  status(task: string): TemplateStatus[] {
    const { taskDirectory } = this.#options;
    const parts = {
      taskDirectory,
      set: this.#set,
      watches: this.#watches,
      renderings: this.#renderings,
      unwritten: new Map([...this.#unwritten, ...this.#renderRetries.warnings]),
      obstacle: this.#options.observer.obstacle?.(),
    };
    return statusOf(task, [...this.#items.values()], parts, this.#options.secrets ?? []);
  }

  /**
   * Rereads files and secrets that have no lease, renders without a quiet period, and returns the status. Concurrent
   * calls share a rendering only if it has not begun yet. One that has begun may have read a value before the caller
   * changed it.
   */
  renderNow(task: string): Promise<TemplateStatus[]> {
    if (this.#waitingRequest) return this.#waitingRequest;
    const render = async (): Promise<TemplateStatus[]> => {
      this.#waitingRequest = undefined;
      await this.#renderOnRequest();
      return this.statusInTurn(task);
    };
    this.#waitingRequest = this.#lastRequest.then(render, render);
    this.#lastRequest = this.#waitingRequest;
    return this.#waitingRequest;
  }

  async #renderOnRequest(): Promise<void> {
    await this.#waitBriefly(this.#watches.refresh());
    this.#watches.markOverdue();
    if (this.#hasEnded) return;
    const idle = new Promise<void>((resolve) => (this.#onIdle = resolve));
    this.#set.invalidate();
    this.#step();
    await this.#waitBriefly(idle);
  }

  #waitBriefly(work: Promise<unknown>): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#options.timers.after(REQUEST_WAIT_MS, resolve);
      void work.finally(() => {
        timer.cancel();
        resolve();
      });
    });
  }

  stop(): void {
    this.#hasEnded = true;
    this.#watches.stop();
    this.#deliveries.stop();
    this.#options.share.close();
    this.#onIdle?.();
    for (const timer of this.#timers) timer.cancel();
    this.#timers.clear();
    this.#wake?.cancel();
  }

  /**
   * The variables from all environment files (`env = true`). If two files set the same variable, the later template
   * wins.
   */
  get added(): ReadonlyMap<string, string> {
    return new Map([...this.#items.keys()].flatMap((id) => [...(this.#environments.get(id) ?? [])]));
  }

  #inTurn(run: () => void): Promise<void> {
    return this.#options.share.inTurn(() => (this.#hasEnded ? undefined : run()));
  }

  #after(delayMs: number, run: () => void): TimerHandle {
    const timer = this.#options.timers.after(delayMs, () => {
      this.#timers.delete(timer);
      void this.#inTurn(run);
    });
    this.#timers.add(timer);
    return timer;
  }

  /** Reports that nothing is missing any more. Otherwise the task's newest event would still say "Missing". */
  #tellAvailable(): void {
    if (this.#hasEnded || this.#lastMissing.length === 0 || this.#set.missing.length > 0) return;
    this.#options.observer.missing("The missing values are available again");
  }

  #noteMissing(): void {
    if (this.#set.missing.length === 0) this.#lastMissing = [];
    else if (!this.#hasEnded && !this.#missingTimer)
      this.#missingTimer = this.#after(MISSING_INTERVAL_MS, () => this.#tellMissing());
  }

  #tellMissing(): void {
    this.#missingTimer = undefined;
    const { missing, answers, isReady } = this.#set;
    if (missing.length === 0) return;
    const texts = [`Missing: ${missingText(missing, answers)}`, ...refusalText(this.#set, this.#watches)];
    for (const text of texts) if (!this.#lastMissing.includes(text)) this.#options.observer.missing(this.#clean(text));
    this.#lastMissing = texts;
    this.#warnOfToken(missing);
    this.#noteMissing();
    if (isReady || !this.#options.isRunning || this.#keepsFiles) return;
    // An unavailable source must not keep a running task from learning of changes in its other templates.
    this.#keepsFiles = true;
    this.#set.invalidate();
    this.#step();
  }

  #warnOfToken(dependencies: readonly Dependency[]): void {
    if (this.#hasWarnedOfToken || !dependencies.some((one) => this.#watches.describe(one).isAnonymous)) return;
    this.#hasWarnedOfToken = true;
    this.#options.observer.warn(ANONYMOUS_TEXT);
  }

  #receive(dependency: Dependency, answer: Answer, isUrgent: boolean): void {
    this.#warnOfToken([dependency]);
    this.#set.receive(dependency, answer, isUrgent ? "urgent" : this.#options.clock.monotonicMs());
    this.#stepSoon();
  }

  /** Calls `#step`, but delays it during a burst of first answers. Rendering after each would take quadratic time. */
  #stepSoon(): void {
    const { unanswered } = this.#watches;
    if (unanswered <= BURST_ANSWERS) return this.#step();
    if (this.#burstTimer) return;
    this.#burstTimer = this.#after(BURST_PAUSE_MS, () => {
      this.#burstTimer = undefined;
      if (!this.#set.isReady && this.#watches.unanswered < unanswered) this.#stepSoon();
      else this.#step();
    });
  }

  /**
   * Renders the templates that are due. It does nothing while a rendering is in progress, because it is called again
   * when that rendering has finished.
   */
  #step(): void {
    if (this.#isRendering || this.#hasEnded) return;
    const due = this.#set.due(this.#options.clock.monotonicMs());
    if (due.length === 0) return this.#sleep();
    this.#isRendering = true;
    void this.#update(due);
  }

  async #update(ids: readonly string[]): Promise<void> {
    const passes = await this.#renderAll(ids);
    if (this.#hasEnded) return;
    const warn = (text: string): void => this.#options.observer.warn(this.#clean(text));
    const pauseMs = this.#renderRetries.pauseMs(passes, this.#hasStarted, warn);
    // The round stays open, so that new values cannot cut the pause short, and related files still change together.
    if (pauseMs !== undefined) return void this.#after(pauseMs, () => void this.#update(ids));
    const { history } = this.#renderings;
    const written = new Map<string, Result<Pass>>();
    for (const [id, pass] of passes) await this.#inTurn(() => written.set(id, this.#write(id, pass)));
    await this.#inTurn(() => {
      this.#isRendering = false;
      const hadStarted = this.#hasStarted;
      for (const [id, pass] of written) if (pass.ok && pass.value.output !== undefined) history.noteWritten(id);
      this.#carryOut(this.#set.settle(written));
      if (hadStarted) this.#tellAvailable();
      this.#tellDelivered();
      this.#noteMissing();
      this.#stepSoon();
    });
  }

  /** Renders one template after the other, so that a task with many of them cannot fill the queue of the node. */
  async #renderAll(ids: readonly string[]): Promise<ReadonlyMap<string, Result<Pass>>> {
    const answers = new Map(this.#set.answers);
    const passes = new Map<string, Result<Pass>>();
    for (const id of ids) {
      const keepsFile = this.#keepsFiles && !this.#set.isReady;
      const item = this.#items.get(id) as Item;
      const rendered = await this.#renderings.render(item, answers, keepsFile);
      const pass = rendered.ok ? this.#sizes.admit(item, rendered.value) : rendered;
      passes.set(id, pass);
      if (!pass.ok || this.#hasEnded) break;
    }
    return passes;
  }

  #sleep(): void {
    if (this.#watches.unanswered === 0) this.#onIdle?.();
    this.#wake?.cancel();
    const wakeMs = this.#set.nextWakeMs();
    if (wakeMs === undefined) return;
    const delayMs = Math.max(0, wakeMs - this.#options.clock.monotonicMs());
    this.#wake = this.#options.timers.after(delayMs, () => this.#step());
  }

  #carryOut(effects: readonly SetEffect[]): void {
    const environments = new Map(this.#environments);
    for (const effect of effects) {
      if (this.#hasEnded) return;
      this.#carryOutOne(effect);
    }
    const startsAnew = effects.some(({ kind }) => kind === "ready" || kind === "restart");
    if (!this.#hasEnded && !startsAnew) this.#warnOfOldVariables(environments);
  }

  /**
   * Warns once per start if an environment file with a leased secret has changed and the task is not restarted. The
   * job's author may not know that only a restart changes the variables of a process.
   */
  #warnOfOldVariables(before: ReadonlyMap<string, ReadonlyMap<string, string>>): void {
    if (this.#warnedStart === this.#starts) return;
    const hasLease = (dependency: Dependency): boolean => Boolean(this.#watches.describe(dependency).leaseEndTimeMs);
    for (const [id, old] of before) {
      const now = this.#environments.get(id);
      if (now === old || isDeepStrictEqual(now, old) || !this.#set.inspect(id).used.some(hasLease)) continue;
      const { block, destination } = this.#items.get(id) as Item;
      const file = relative(this.#options.taskDirectory, destination);
      const text = `${file} has changed, but with change_mode "${block.changeMode}" the task keeps its old variables`;
      this.#warnedStart = this.#starts;
      return this.#options.observer.warn(this.#clean(`${text}. Secrets in them stop working when their lease ends`));
    }
  }

  #carryOutOne(effect: SetEffect): void {
    const { observer } = this.#options;
    switch (effect.kind) {
      case "watch":
        return this.#watches.add(effect.dependency);
      case "unwatch":
        return this.#watches.remove(effect.dependency);
      case "write":
        return this.#readEnvironment(this.#items.get(effect.id) as Item, effect.output);
      case "failed":
        this.#nameFailed(this.#items.get(effect.id) as Item);
        return this.#fail(`Template failed: ${effect.failure.message}`);
      case "ready":
        return observer.ready(this.added);
      case "restart":
        return this.#deliveries.add("restart", effect.splayMs, () => observer.restart(this.added));
      case "signal":
        return this.#deliveries.add(`signal ${effect.signal}`, effect.splayMs, () => observer.signal(effect.signal));
      case "script":
        return this.#deliveries.add(`script ${effect.id}`, effect.splayMs, () => observer.runScript(effect.script));
    }
  }

  /**
   * Adds an event that says which of several templates has failed. The error message does not show that, because it
   * calls every inline template `(dynamic)`, as Nomad does.
   */
  #nameFailed({ block, destination }: Item): void {
    if (this.#items.size === 1 || block.sourcePath !== "") return;
    const file = relative(this.#options.taskDirectory, destination);
    this.#options.observer.warn(this.#clean(`The template for ${file} has failed`));
  }

  /** Reports the marks. A template counts as told once its own action is over, however long those of others take. */
  #tellDelivered(): void {
    if (!this.#set.isReady || this.#hasEnded) return;
    const { history } = this.#renderings;
    const { pending } = this.#deliveries;
    const owed = [...this.#items.values()].filter(({ id, block }) => pending.has(deliveryKey(id, changeOf(block))));
    const owedIds = new Set(owed.map(({ id }) => id));
    history.noteTold((id) => !owedIds.has(id));
    this.#options.observer.delivered?.(history.marksToStore);
  }

  /**
   * Writes the result of a rendering if it is new. If a full disk or another fault of the node prevents that, the
   * rendering is treated as having no output. The task is therefore told of the change only after a later attempt has
   * succeeded.
   */
  #write(id: string, pass: Result<Pass>): Result<Pass> {
    if (!pass.ok || pass.value.output === undefined) return pass;
    const written = this.#set.needsWrite(id, pass.value.output)
      ? writeOutput(this.#items.get(id) as Item, pass.value, this.#sandbox, this.#options)
      : pass;
    if (written.ok) {
      this.#unwritten.delete(id);
      if (this.#unwritten.size === 0) this.#writeRetries = 0;
      return pass;
    }
    const mayRetry = this.#hasStarted || this.#writeRetries < RETRIES_BEFORE_START;
    if (!mayRetry || !isNodeTrouble(written.failure)) return written;
    const text = delayText("written", this.#hasStarted, written.failure);
    if (!this.#unwritten.has(id)) this.#options.observer.warn(this.#clean(text));
    this.#unwritten.set(id, text);
    if (!this.#retryTimer) this.#retryTimer = this.#after(retryPauseMs(this.#writeRetries), () => this.#retryWrites());
    return ok({ ...pass.value, output: undefined });
  }

  #retryWrites(): void {
    this.#retryTimer = undefined;
    this.#writeRetries++;
    this.#set.invalidate((id) => this.#unwritten.has(id));
    this.#step();
  }

  get #hasStarted(): boolean {
    return this.#set.isReady || this.#options.isRunning === true;
  }

  #readEnvironment({ id, block, destination: path }: Item, output: string): void {
    if (!block.envvars) return;
    const read = parseEnvFile(output);
    if (read.ok) {
      this.#environments.set(id, read.value);
      return;
    }
    const reason = `error parsing env template "${path}": ${read.failure.message}`;
    this.#fail(`Template failed to read environment variables: ${reason}`);
  }

  #fail(message: string): void {
    if (this.#hasEnded) return;
    this.stop();
    this.#options.observer.failed(this.#clean(message));
  }

  #clean(message: string): string {
    return withoutSecrets(message, this.#options.secrets ?? []);
  }
}
