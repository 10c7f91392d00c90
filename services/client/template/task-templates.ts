import { type Clock, err, ok, type Random, type Result, type TimerHandle, type Timers } from "#core/base";
import type { Template } from "#core/model";
import {
  type Answer,
  type Change,
  type ChangeCommand,
  type Dependency,
  missingText,
  type NetworkAddress,
  parseEnvFile,
  type Pass,
  type SetEffect,
  type SetMember,
  TemplateSet,
  type TemplateText,
  type VariableScope,
} from "#core/template";
import { type FileAccess, isWithin, type Owner, writeInside } from "#client/confined";
import { FileWatches } from "./file-watches.ts";
import { readInside } from "./files.ts";
import { TemplateHistory, type TemplateMarks } from "./history.ts";
import type { RenderSettings, Sandbox } from "./protocol.ts";
import { absolutePath, refusePath } from "./sandbox.ts";
import { type TemplateSettings, waitOf } from "./settings.ts";

/** Renders templates. `TemplateRenderer` implements this with a worker thread. */
export interface Renderer {
  render(text: TemplateText, answers: ReadonlyMap<string, Answer>, settings: RenderSettings): Promise<Result<Pass>>;
}

/**
 * Provides values from Consul, Vault and Nomad. `onAnswer` is called for the first answer and whenever the answer
 * changes.
 */
export interface DependencySources {
  watch(dependency: Dependency, onAnswer: (answer: Answer) => void): { stop(): void };
}

/** Carries out what the templates require of the task. */
export interface TemplateObserver {
  /** All templates have been written, so the task can start. These variables must be added to its environment. */
  ready(environment: ReadonlyMap<string, string>): void;
  /** The task is still waiting for values. The message lists them, for example `Missing: kv.block(a)`. */
  missing(message: string): void;
  restart(environment: ReadonlyMap<string, string>): void | Promise<void>;
  signal(signal: string): void | Promise<void>;
  runScript(script: ChangeCommand): void | Promise<void>;
  /** The task has been told of all changes. The next agent needs these marks to continue from here. */
  delivered?(marks: TemplateMarks): void;
  /** The task must be stopped because a template failed. No other method is called afterwards. */
  failed(message: string): void;
}

export interface TemplatesOfTask {
  /** The `template` blocks of the task. References in their paths have already been replaced. */
  readonly templates: readonly Template[];
  readonly taskDirectory: string;
  /** The folder that all tasks of the allocation share. */
  readonly sharedDirectory: string;
  readonly environment: Readonly<Record<string, string>>;
  /** Whether the task sees its folders as `/local`, `/secrets` and `/alloc`. */
  readonly isIsolated?: boolean;
  /** The owner of files whose template names none. */
  readonly owner?: Owner | undefined;
  /** The marks that an earlier agent has stored. */
  readonly earlier?: TemplateMarks | undefined;
  /** Whether the task already runs, and must be told of what has changed since the earlier marks. */
  readonly isRunning?: boolean;
  readonly observer: TemplateObserver;
}

export interface TaskTemplatesOptions extends TemplatesOfTask {
  readonly addresses: readonly NetworkAddress[];
  readonly variableScope?: VariableScope;
  readonly denied: readonly string[];
  readonly settings?: TemplateSettings;
  readonly renderer: Renderer;
  readonly sources: DependencySources;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
}

interface Item {
  readonly id: string;
  readonly block: Template;
  readonly text: TemplateText;
  readonly destination: string;
}

const MISSING_INTERVAL_MS = 3000;
/** The number of services, variables and files that the templates of one task may use. */
const WATCHES_MAX = 256;
/** Excludes setuid and setgid, with which a job could create a program that runs as the file's owner. */
const PERMISSIONS = 0o777;
/** The agent keeps the sources and the results of all templates in memory. The limit applies to each of the two. */
const TASK_BYTES_MAX = 32 * 1024 * 1024;
const TOO_LARGE = `the templates of the task are together longer than ${TASK_BYTES_MAX} bytes`;
/** These files are parsed on the agent's main thread. Linux usually allows 2 MiB for variables and arguments together. */
const ENV_BYTES_MAX = 1024 * 1024;
const ENV_TOO_LARGE = `the environment files of the task are together longer than ${ENV_BYTES_MAX} bytes; pass long values in files`;
const NS_PER_MS = 1_000_000;

/** Manages the templates of one task: reads their sources, renders them, writes the results, and tells the observer. */
export class TaskTemplates {
  readonly #options: TaskTemplatesOptions;
  readonly #sandbox: Sandbox;
  readonly #items: ReadonlyMap<string, Item>;
  readonly #set: TemplateSet;
  readonly #watches = new Map<string, { stop(): void }>();
  readonly #environments = new Map<string, ReadonlyMap<string, string>>();
  readonly #timers = new Set<TimerHandle>();
  readonly #lengths = new Map<string, number>();
  readonly #history: TemplateHistory;
  readonly #files: FileWatches;
  #undelivered = 0;
  #wake: TimerHandle | undefined;
  #lastMissing = "";
  #isRendering = false;
  #hasEnded = false;

  private constructor(options: TaskTemplatesOptions, sandbox: Sandbox, items: readonly Item[]) {
    this.#options = options;
    this.#sandbox = sandbox;
    this.#items = new Map(items.map((item) => [item.id, item]));
    this.#history = new TemplateHistory(options.earlier ?? {});
    this.#files = new FileWatches(sandbox, options.timers);
    const members = items.map((item) => memberOf(item, options.settings ?? {}));
    this.#set = new TemplateSet(members, options.isRunning ? (id) => this.#history.hasChanged(id) : undefined);
  }

  /** Reads the sources of the templates. Fails if a source cannot be read, or if a path is outside the allocation. */
  static prepare(options: TaskTemplatesOptions): Result<TaskTemplates> {
    const roots = [options.taskDirectory, options.sharedDirectory];
    const sandbox: Sandbox = {
      base: options.taskDirectory,
      roots,
      isIsolated: options.isIsolated,
      readsAllFiles: options.settings?.readsAllFiles,
    };
    const items: Item[] = [];
    let length = 0;
    for (const [index, block] of options.templates.entries()) {
      const item = itemOf(block, String(index), sandbox);
      if (!item.ok) return item;
      length += item.value.text.source.length;
      if (length > TASK_BYTES_MAX) return err("too_large", `template: ${TOO_LARGE}`);
      items.push(item.value);
    }
    return ok(new TaskTemplates(options, sandbox, items));
  }

  start(): void {
    this.#step();
    this.#after(MISSING_INTERVAL_MS, () => this.#tellMissing());
  }

  stop(): void {
    this.#hasEnded = true;
    for (const watch of this.#watches.values()) watch.stop();
    this.#watches.clear();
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

  #after(delayMs: number, run: () => void): TimerHandle {
    const timer = this.#options.timers.after(delayMs, () => {
      this.#timers.delete(timer);
      if (!this.#hasEnded) run();
    });
    this.#timers.add(timer);
    return timer;
  }

  #tellMissing(): void {
    if (this.#set.isReady) return;
    const text = missingText(this.#set.missing, this.#set.answers);
    if (text !== "" && text !== this.#lastMissing) this.#options.observer.missing(`Missing: ${text}`);
    this.#lastMissing = text;
    this.#after(MISSING_INTERVAL_MS, () => this.#tellMissing());
  }

  /**
   * Renders the templates that are due. While a rendering is running this does nothing, because it is called again at
   * the end.
   */
  #step(): void {
    if (this.#isRendering || this.#hasEnded) return;
    const due = this.#set.due(this.#options.clock.monotonicMs());
    if (due.length === 0) return this.#sleep();
    this.#isRendering = true;
    void this.#renderAll(due).then((passes) => {
      this.#isRendering = false;
      if (this.#hasEnded) return;
      this.#carryOut(this.#set.settle(passes));
      this.#tellDelivered();
      this.#step();
    });
  }

  /** Renders one template after the other, so that a task with many of them cannot fill the queue of the node. */
  async #renderAll(ids: readonly string[]): Promise<ReadonlyMap<string, Result<Pass>>> {
    const answers = new Map(this.#set.answers);
    const passes = new Map<string, Result<Pass>>();
    for (const id of ids) {
      const pass = this.#withinBudget(id, await this.#renderOrKeep(this.#items.get(id) as Item, answers));
      passes.set(id, pass);
      if (!pass.ok || this.#hasEnded) break;
    }
    return passes;
  }

  #withinBudget(id: string, pass: Result<Pass>): Result<Pass> {
    if (!pass.ok || pass.value.output === undefined) return pass;
    this.#lengths.set(id, pass.value.output.length);
    let [total, ofEnv] = [0, 0];
    for (const [each, length] of this.#lengths) {
      total += length;
      if (this.#items.get(each)?.block.envvars) ofEnv += length;
    }
    if (ofEnv > ENV_BYTES_MAX) return err("too_large", ENV_TOO_LARGE);
    return total <= TASK_BYTES_MAX ? pass : err("too_large", TOO_LARGE);
  }

  async #renderOrKeep(item: Item, answers: ReadonlyMap<string, Answer>): Promise<Result<Pass>> {
    const readFile = (): string | undefined => {
      const content = readInside(this.#sandbox, item.destination);
      return content.ok ? content.value : undefined;
    };
    const output = item.block.once && this.#history.wasRendered(item.id) ? readFile() : undefined;
    // An empty file may be the result of a power failure, so it is rendered again.
    if (output) return ok({ output, used: [], missing: [], missingAt: new Map(), writes: [], printed: "", steps: 0 });
    const pass = await this.#render(item, answers);
    return pass.ok ? ok(this.#history.note(item.id, item.text.source, pass.value, answers, readFile)) : pass;
  }

  #render({ text, block }: Item, answers: ReadonlyMap<string, Answer>): Promise<Result<Pass>> {
    const { renderer, clock, environment, addresses, variableScope, denied } = this.#options;
    return renderer.render(text, answers, {
      nowMs: clock.nowMs(),
      environment,
      addresses,
      variableScope,
      failsOnMissingKey: block.errMissingKey,
      denied,
      sandbox: this.#sandbox,
    });
  }

  #sleep(): void {
    this.#wake?.cancel();
    const wakeMs = this.#set.nextWakeMs();
    if (wakeMs === undefined) return;
    const delayMs = Math.max(0, wakeMs - this.#options.clock.monotonicMs());
    this.#wake = this.#options.timers.after(delayMs, () => this.#step());
  }

  #carryOut(effects: readonly SetEffect[]): void {
    for (const effect of effects) {
      if (this.#hasEnded) return;
      this.#carryOutOne(effect);
    }
  }

  #carryOutOne(effect: SetEffect): void {
    const { observer } = this.#options;
    switch (effect.kind) {
      case "watch":
        return this.#watch(effect.dependency);
      case "unwatch":
        this.#watches.get(effect.dependency.name)?.stop();
        this.#watches.delete(effect.dependency.name);
        return;
      case "write":
        return this.#write(effect);
      case "failed":
        return this.#fail(`Template failed: ${effect.failure.message}`);
      case "ready":
        return observer.ready(this.added);
      case "restart":
        return this.#withSplay(effect.splayMs, () => observer.restart(this.added));
      case "signal":
        return this.#withSplay(effect.splayMs, () => observer.signal(effect.signal));
      case "script":
        return this.#withSplay(effect.splayMs, () => observer.runScript(effect.script));
    }
  }

  #withSplay(splayMs: number, act: () => void | Promise<void>): void {
    this.#undelivered++;
    const deliver = async (): Promise<void> => {
      await act();
      this.#undelivered--;
      this.#tellDelivered();
    };
    if (splayMs <= 0) void deliver();
    else this.#after(Math.floor(this.#options.random.fraction() * splayMs), () => void deliver());
  }

  /** If the agent dies before the task was told of a change, the next agent finds the older marks and tells the task. */
  #tellDelivered(): void {
    if (this.#set.isReady && this.#undelivered === 0 && !this.#isRendering && !this.#hasEnded)
      this.#options.observer.delivered?.(this.#history.marks);
  }

  #watch(dependency: Dependency): void {
    if (this.#watches.size >= WATCHES_MAX)
      return this.#fail(
        `Template failed: the templates of a task may use at most ${WATCHES_MAX} services, variables and files`,
      );
    const onAnswer = (answer: Answer): void => {
      this.#set.receive(dependency, answer, this.#options.clock.monotonicMs());
      this.#step();
    };
    const watch =
      dependency.kind === "file"
        ? this.#files.watch(dependency.path, onAnswer)
        : this.#options.sources.watch(dependency, onAnswer);
    this.#watches.set(dependency.name, watch);
  }

  #write({ id, output, files }: Extract<SetEffect, { readonly kind: "write" }>): void {
    const { block, destination } = this.#items.get(id) as Item;
    const mode = block.perms === "" ? undefined : Number.parseInt(block.perms, 8) & PERMISSIONS;
    const { owner } = this.#options;
    const access = { mode, uid: block.uid ?? owner?.uid, gid: block.gid ?? owner?.gid, folderOwner: owner };
    const written = this.#put(destination, output, access);
    if (!written.ok) return this.#fail(`Template failed: ${written.failure.message}`);
    for (const file of files) {
      const done = this.#put(absolutePath(this.#sandbox, file.path), file.content, {
        ...access,
        mode: file.mode && file.mode & PERMISSIONS,
      });
      if (!done.ok) return this.#fail(`Template failed: ${done.failure.message}`);
    }
    if (block.envvars) this.#readEnvironment(id, destination, output);
  }

  #put(path: string, content: string, access: FileAccess): Result<boolean> {
    const root = this.#sandbox.roots.find((one) => isWithin(one, path));
    return root === undefined
      ? err("denied", `'${path}' is outside of sandbox`)
      : writeInside(root, path, content, access);
  }

  #readEnvironment(id: string, path: string, output: string): void {
    const read = parseEnvFile(output);
    if (read.ok) {
      this.#environments.set(id, read.value);
      return;
    }
    const reason = `error parsing env template "${path}": ${read.failure.message}`;
    this.#fail(`Template failed to read environment variables: ${reason}`);
  }

  #fail(message: string): void {
    this.stop();
    this.#options.observer.failed(message);
  }
}

function itemOf(block: Template, id: string, sandbox: Sandbox): Result<Item> {
  const destination = absolutePath(sandbox, block.destPath);
  if (!sandbox.roots.some((root) => destination !== root && isWithin(root, destination)))
    return err("denied", "template: template destination path escapes alloc directory");
  const delimiters = { left: block.leftDelim || "{{", right: block.rightDelim || "}}" };
  const dialect = /\.(hbs|handlebars)$/.test(block.sourcePath) ? "handlebars" : "go";
  if (block.sourcePath === "")
    return ok({ id, block, destination, text: { source: block.embeddedTmpl, file: "(dynamic)", dialect, delimiters } });
  const path = absolutePath(sandbox, block.sourcePath);
  if (refusePath(sandbox, path) !== undefined)
    return err("denied", "template: template source path escapes alloc directory");
  const source = readInside(sandbox, path);
  if (!source.ok) return err("io", `template: ${source.failure.message}`);
  return ok({ id, block, destination, text: { source: source.value, file: path, dialect, delimiters } });
}

function memberOf({ id, block }: Item, settings: TemplateSettings): SetMember {
  const { once: isOnce, splayNs } = block;
  return { id, change: changeOf(block), splayMs: splayNs / NS_PER_MS, isOnce, wait: waitOf(block, settings) };
}

function changeOf({ changeMode, changeSignal, changeScript }: Template): Change {
  if (changeMode === "noop") return { mode: "noop" };
  if (changeMode === "signal") return { mode: "signal", signal: changeSignal };
  if (changeMode !== "script" || changeScript === null) return { mode: "restart" };
  return {
    mode: "script",
    command: changeScript.command,
    args: changeScript.args ?? [],
    timeoutMs: changeScript.timeoutNs / NS_PER_MS,
    failsTask: changeScript.failOnError,
    isRunAtFirst: changeScript.runOnFirstRender,
  };
}
