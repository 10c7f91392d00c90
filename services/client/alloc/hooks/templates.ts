import { failureOf, ok, type Result } from "#core/base";
import type { Task } from "#core/model";
import { type EventDraft, events } from "#core/runner";
import { interpolate, type Scope } from "#client/task";
import type { TaskAccess, TaskTemplates, TemplateMarks, TemplateObserver } from "#client/template";
import { scopeOf } from "../launch.ts";
import type { HookMemory, HookResult, TaskContext, TaskHook } from "./contract.ts";
import { destinationOnNode } from "./destination.ts";
import { ABORTED } from "./hook-runner.ts";
import { TemplateChanges } from "./template-changes.ts";
import { vaultSecretsOf } from "./vault.ts";

/**
 * The template session of each task. A session outlives restarts of its task, so its key is the signal that aborts when
 * the task ends for good.
 */
const sessions = new WeakMap<AbortSignal, TemplateSession>();

export const templates: TaskHook<TemplateMarks> = {
  name: "templates",
  repeats: "every-start",
  isNeeded: ({ task }) => (task.templates ?? []).length > 0,
  run(context, memory) {
    const rendersAgain = (context.task.restartPolicy ?? context.group.restartPolicy)?.renderTemplates === true;
    const session = sessions.get(context.signal);
    // A session keeps the environment that it was opened with, in which a token or a password may have been replaced since.
    const isOutdated = session?.lacksVariables || session?.active?.usesOtherVariables(context.scope().env);
    if (session?.isReady && !rendersAgain && !isOutdated) return session.forNextStart();
    return replaceSession(context, memory).open(rendersAgain ? undefined : memory.state, false);
  },
  resume: (context, memory) => void takeOver(context, memory),
};

/** Returns the templates of the task with this signal, unless they have not started yet or have ended. */
export function activeTemplates(signal: AbortSignal): TaskTemplates | undefined {
  return sessions.get(signal)?.active;
}

/**
 * Resumes the templates of a running task. If they no longer render, for example because a source was removed, the task
 * keeps running.
 */
async function takeOver(context: TaskContext, memory: HookMemory<TemplateMarks>): Promise<void> {
  const opened = await replaceSession(context, memory).open(memory.state, true);
  if (opened.ok || opened === ABORTED) return;
  context.emit(events.template(`The templates are not updated until the task restarts: ${opened.failure.message}`));
}

function replaceSession(context: TaskContext, memory: HookMemory<TemplateMarks>): TemplateSession {
  sessions.get(context.signal)?.stop();
  const session = new TemplateSession(context, memory);
  sessions.set(context.signal, session);
  return session;
}

function accessOf(context: TaskContext): TaskAccess {
  return {
    allocation: context.allocation,
    task: context.task,
    consul: (query, observer) => context.environment.consul.watch(context, query, observer),
    vault: vaultSecretsOf(context),
    hasVaultBlock: context.task.vault !== null,
  };
}

/**
 * Returns the scope of a task that this agent has taken over. The values of `secret` blocks are not stored, so variables
 * that refer to them are unknown if the secret is unavailable now, or no longer has that item.
 */
function knownScope(context: TaskContext): { scope: Scope; unknownVariables: string[] } {
  const { task, environment, added } = context;
  if ((task.secrets ?? []).length === 0) return { scope: context.scope(), unknownVariables: [] };
  const secrets = added.secrets ?? new Map();
  const scopeWith = (env: Task["env"]) =>
    scopeOf({ ...context, task: { ...task, env } }, environment, { ...added, secrets });
  const bare = scopeWith(null);
  const variables = Object.entries(task.env ?? {});
  const unknown = new Set(variables.filter(([, value]) => !resolves(value, bare)));
  return {
    scope: scopeWith(Object.fromEntries(variables.filter((variable) => !unknown.has(variable)))),
    unknownVariables: Array.from(unknown, ([name]) => interpolate(name, bare)),
  };
}

function resolves(text: string, scope: Scope): boolean {
  try {
    interpolate(text, scope);
    return true;
  } catch {
    return false;
  }
}

/** Returns the secrets that a template can reach through `env`. */
function secretsOf({ env, secrets }: Scope): string[] {
  const tokens = Object.entries(env).filter(([name]) => /^(NOMAD|DROVER|VAULT|CONSUL(_HTTP)?)_TOKEN/.test(name));
  return [
    ...tokens.map(([, token]) => token),
    ...[...(secrets?.values() ?? [])].flatMap((items) => Object.values(items)),
  ];
}

/** Runs the templates of one task, and turns their changes and failures into events, signals and restarts. */
class TemplateSession {
  /** Whether the session was opened without the values of some variables. */
  lacksVariables = false;
  readonly #context: TaskContext;
  readonly #memory: HookMemory<TemplateMarks>;
  readonly #changes: TemplateChanges;
  #templates: TaskTemplates | undefined;
  #phase: "rendering" | "ready" | "stopped" = "rendering";
  #answer: ((result: HookResult) => void) | undefined;

  constructor(context: TaskContext, memory: HookMemory<TemplateMarks>) {
    this.#context = context;
    this.#memory = memory;
    this.#changes = new TemplateChanges(context);
    context.signal.addEventListener("abort", this.stop);
  }

  get isReady(): boolean {
    return this.#phase === "ready";
  }

  get active(): TaskTemplates | undefined {
    return this.#templates;
  }

  /** Resolves when all templates have been written for the first time. */
  open(earlier: TemplateMarks | undefined, isRunning: boolean): Promise<HookResult> {
    return new Promise((resolve) => {
      this.#answer = resolve;
      void this.#prepare(earlier, isRunning).then(
        (prepared) => this.#start(prepared),
        (thrown: unknown) => this.#fail(events.hookFailed(`template: ${failureOf(thrown).message}`), true),
      );
    });
  }

  forNextStart(): HookResult {
    this.#changes.starting();
    this.#templates?.starting();
    return ok({ env: Object.fromEntries(this.#templates?.added ?? []) });
  }

  readonly stop = (): void => {
    this.#phase = "stopped";
    this.#context.signal.removeEventListener("abort", this.stop);
    this.#templates?.stop();
    // The session lives until its allocation is collected, and must not keep values and outputs that long.
    this.#templates = undefined;
    this.#changes.starting();
    this.#answer?.(ABORTED);
  };

  async #prepare(earlier: TemplateMarks | undefined, isRunning: boolean): Promise<Result<TaskTemplates>> {
    const context = this.#context;
    const { scope, unknownVariables } = isRunning
      ? knownScope(context)
      : { scope: context.scope(), unknownVariables: [] };
    this.lacksVariables = unknownVariables.length > 0;
    // This is built during the task's turn, because all tasks that wait for the template engine continue at once.
    const environment = { ...scope.node, ...scope.env };
    return (await context.environment.templates()).prepare(accessOf(context), {
      templates: (context.task.templates ?? []).map((block) => ({
        ...block,
        sourcePath: interpolate(block.sourcePath, scope),
        destPath: destinationOnNode(interpolate(block.destPath, scope), context),
      })),
      taskDirectory: context.taskPlaces.root,
      sharedDirectory: context.places.shared,
      isIsolated: context.driver.capabilities.filesystem !== "none",
      owner: context.owner(),
      environment,
      unknownVariables,
      secrets: secretsOf(scope),
      earlier,
      isRunning,
      observer: this.#observer(),
    });
  }

  #start(prepared: Result<TaskTemplates>): void {
    if (this.#phase === "stopped") return prepared.ok ? prepared.value.stop() : undefined;
    if (!prepared.ok) return this.#fail(events.hookFailed(prepared.failure.message), true);
    this.#templates = prepared.value;
    this.#templates.start();
  }

  #observer(): TemplateObserver {
    return {
      ready: () => {
        this.#phase = "ready";
        this.#answer?.(this.forNextStart());
      },
      missing: (message) => this.#context.emit(events.template(message)),
      warn: (message) => this.#context.emit(events.template(message)),
      restart: () => this.#changes.restart(),
      signal: (signal) => this.#changes.signal(signal),
      runScript: (script) => this.#changes.runScript(script),
      obstacle: () => this.#changes.obstacle,
      delivered: (marks) => void this.#memory.save(marks),
      failed: (message) => this.#fail(events.killingFailed(message), false),
    };
  }

  #fail(event: EventDraft, recoverable: boolean): void {
    if (this.isReady) this.#context.control.fail(event);
    else this.#answer?.({ ok: false, failure: { message: event.displayMessage, event, recoverable } });
    this.stop();
  }
}
