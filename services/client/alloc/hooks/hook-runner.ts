import { err, failureOf, ok, type Result } from "#core/base";
import { bootId } from "#client/process";
import type {
  Additions,
  AllocHook,
  FoundAlloc,
  Hook,
  HookList,
  HookMemory,
  HookResult,
  TaskContext,
  TaskHook,
  UndoContext,
} from "./contract.ts";
import type { HookJournal, HookKey, HookRecord } from "./journal.ts";

export const ABORTED: HookResult = { ok: false, failure: { message: "the task was stopped", recoverable: true } };

/** Runs and undoes the hooks of one allocation, and keeps its journal. */
export class HookRunner {
  readonly #list: HookList;
  readonly #journal: HookJournal;
  readonly #context: UndoContext;
  /** The additions of hooks that run before every start. They may contain secrets, so they are not stored. */
  readonly #unstored = new Map<string, Additions>();
  #undoing: Promise<unknown> = Promise.resolve();

  constructor(list: HookList, journal: HookJournal, context: UndoContext) {
    this.#list = list;
    this.#journal = journal;
    this.#context = context;
  }

  /** Returns the additions of the allocation's hooks, together with those for one task if it is named. */
  added(task?: string): Additions {
    const shared = this.#list.alloc.map(({ name }) => ({ hook: name, task: "" }));
    const own = task === undefined ? [] : this.#list.task.map(({ name }) => ({ hook: name, task }));
    return [...shared, ...own]
      .flatMap((key) => this.#unstored.get(textOf(key)) ?? this.#journal.find(key)?.done?.added ?? [])
      .reduce(combined, {});
  }

  memory(key: HookKey): HookMemory<unknown> {
    const journal = this.#journal;
    return {
      get state() {
        return journal.find(key)?.state;
      },
      save: (state) => journal.change(key, { state }),
    };
  }

  /** Runs the hooks that are due, until one fails. An error that a hook throws fails the task and not the agent. */
  async run<Context extends { readonly signal: AbortSignal }>(
    hooks: readonly Hook<never, Context, unknown>[],
    task: string,
    contextOf: () => Context,
  ): Promise<HookResult> {
    for (const { name } of task === "" ? [] : hooks) this.#unstored.delete(textOf({ hook: name, task }));
    for (const hook of hooks) {
      await this.#context.environment?.turn(this.#context.allocId);
      const context = contextOf();
      if (context.signal.aborted) return ABORTED;
      const result = await this.#runOne(hook, { hook: hook.name, task }, context).catch((thrown: unknown) =>
        err("io", `the step "${hook.name}" failed: ${failureOf(thrown).message}`),
      );
      if (!result.ok) return result;
    }
    return ok({});
  }

  /** Call this before any hook runs. */
  reconcile(found: FoundAlloc): void {
    for (const hook of this.#list.alloc) {
      if (!hook.reconcile || !hook.isNeeded(found, found.environment)) continue;
      const key = { hook: hook.name, task: "" };
      const isDone = this.#journal.find(key)?.done !== undefined;
      const state = hook.reconcile(found, isDone);
      // If the write fails, this agent still has the record, and the next one comes to the same conclusion.
      if (state !== undefined && !isDone) this.#journal.change(key, { state, done: { boot: bootId(), added: {} } });
    }
  }

  /** Continues a hook for a task that this agent has taken over. */
  resume(hook: TaskHook, context: TaskContext): void {
    const key = { hook: hook.name, task: context.task.name };
    const memory = this.memory(key);
    hook.resume?.(context, memory);
    if (hook.recall) this.#unstored.set(textOf(key), hook.recall(context, memory.state));
  }

  /** Whether something has to be undone when the tasks have ended. */
  get hasWorkAtEnd(): boolean {
    return this.#journal.records.some((record) => this.#isUndoneAtEnd(record));
  }

  /** Undoes hooks, the latest first. A hook that cannot be undone stays in the journal, and the next call tries again. */
  undo(moment: "end" | "removal"): Promise<Result<void>> {
    const undone = this.#undoing.then(() => this.#undoAll(moment));
    this.#undoing = undone;
    return undone;
  }

  async #runOne<Context>(hook: Hook<never, Context, unknown>, key: HookKey, context: Context): Promise<HookResult> {
    const record = this.#journal.find(key);
    const isStored = hook.repeats !== "every-start";
    if (record && isStored) {
      if (isCurrent(hook, record)) return ok({});
      const undone = hook.undo ? await this.#undoOne(record) : ok(undefined);
      if (!undone.ok) return recoverableFailure(undone.failure.message);
    }
    const result = await this.#observed(key, () => hook.run(context, this.memory(key)));
    if (!result.ok) return result;
    if (isStored) return this.#recordSuccess(key, result.value);
    if (Object.keys(result.value).length > 0) this.#unstored.set(textOf(key), result.value);
    return result;
  }

  async #observed({ task, hook }: HookKey, run: () => HookResult | Promise<HookResult>): Promise<HookResult> {
    const ended = this.#context.environment?.observer?.hookBegan(this.#context.allocId, task, hook);
    let result: HookResult | undefined;
    try {
      result = await run();
      return result;
    } finally {
      ended?.(result?.ok === true);
    }
  }

  /**
   * Writes the success of a hook to disk. No task may start before that, because the next agent would otherwise undo
   * the hook while the task runs.
   */
  #recordSuccess(key: HookKey, added: Additions): HookResult {
    const written = this.#journal.change(key, { done: { boot: bootId(), added } });
    if (written.ok) return ok(added);
    this.#journal.change(key, { done: undefined });
    return recoverableFailure(written.failure.message);
  }

  async #undoAll(moment: "end" | "removal"): Promise<Result<void>> {
    let result: Result<void> = ok(undefined);
    for (const record of this.#journal.records.toReversed()) {
      if (moment === "end" && !this.#isUndoneAtEnd(record)) continue;
      const undone = await this.#undoOne(record);
      if (result.ok) result = undone;
    }
    return result;
  }

  /**
   * Undoes one hook. Failures to write the journal are ignored here, because a full disk must not prevent the cleanup
   * that frees it.
   */
  async #undoOne(record: HookRecord): Promise<Result<void>> {
    const hook = this.#hookOf(record);
    if (hook?.undo && record.state !== undefined) {
      this.#journal.change(record, { done: undefined });
      const undone = await attempt(() => hook.undo?.(record.state, this.#context));
      if (!undone.ok) return err("io", `the step "${hook.name}" cannot be undone: ${undone.failure.message}`);
    }
    this.#journal.remove(record);
    return ok(undefined);
  }

  #isUndoneAtEnd(record: HookRecord): boolean {
    const hook = this.#hookOf(record);
    return hook?.undo !== undefined && hook.undoneAt !== "removal";
  }

  #hookOf({ hook, task }: HookKey): AllocHook | TaskHook | undefined {
    return (task === "" ? this.#list.alloc : this.#list.task).find(({ name }) => name === hook);
  }
}

export function combined<Base extends Additions>(base: Base, added: Additions): Base {
  const mounts = [...(base.mounts ?? []), ...(added.mounts ?? [])];
  // The variables of a device plugin may decide which devices a container gets, so no template may replace them.
  const env = { ...base.env, ...added.env, ...base.deviceEnv };
  return { ...base, ...added, env, mounts };
}

function isCurrent(hook: Hook<never, never, unknown>, { done, state }: HookRecord): boolean {
  if (done === undefined || (hook.repeats === "after-reboot" && done.boot !== bootId())) return false;
  return state === undefined || (hook.isIntact?.(state) ?? true);
}

async function attempt(act: () => Promise<Result<void>> | undefined): Promise<Result<void>> {
  try {
    return (await act()) ?? ok(undefined);
  } catch (thrown) {
    return { ok: false, failure: failureOf(thrown) };
  }
}

function recoverableFailure(message: string): HookResult {
  return { ok: false, failure: { message, recoverable: true } };
}

function textOf({ hook, task }: HookKey): string {
  return `${hook}/${task}`;
}
