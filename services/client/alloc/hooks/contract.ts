import type { Logger, Result } from "#core/base";
import type { AllocMachine, EventDraft } from "#core/runner";
import type { Owner } from "#client/confined";
import type { Driver, LaunchRequest } from "#client/driver/contract";
import type { TaskSockets } from "#client/sockets";
import type { AllocPlaces, Scope, TaskPlaces } from "#client/task";
import type { AllocEnvironment, GroupInJob, TaskInJob } from "../contract.ts";
import type { AllocProxies } from "../proxies.ts";

/**
 * The values that a hook adds to the launch of tasks. Variables and mounts of several hooks are combined. For the other
 * members, the later hook wins.
 */
export type Additions = Partial<LaunchRequest> & Pick<Scope, "secrets">;

export interface HookFailure {
  readonly message: string;
  /** Whether the restart policy may try again. Otherwise, the task fails at once. */
  readonly recoverable?: boolean;
  /** The event that the task gets in place of a `Setup Failure` with the message. */
  readonly event?: EventDraft;
}

/** The result of a hook. Any `Result<Additions>` is assignable to it. */
export type HookResult =
  | { readonly ok: true; readonly value: Additions }
  | { readonly ok: false; readonly failure: HookFailure };

export interface AllocContext extends GroupInJob {
  readonly environment: AllocEnvironment;
  readonly places: AllocPlaces;
  /** The additions of the hooks that have run. */
  readonly added: Additions;
  /** Aborts when the work is no longer wanted, because the tasks are told to end or the agent stops. */
  readonly signal: AbortSignal;
  /** Adds an event to the tasks that wait for the hook. */
  emit(event: EventDraft): void;
}

export interface TaskContext extends AllocContext, TaskInJob {
  readonly taskPlaces: TaskPlaces;
  readonly sockets: TaskSockets;
  readonly driver: Driver;
  readonly control: TaskControl;
  readonly proxies: AllocProxies;
  /** The values for `${…}`, as the task sees them. */
  scope(): Scope;
  /** The user that the task runs as, if it is not the agent's own. */
  owner(): Owner | undefined;
}

/** Lets a hook act on its task after the start. */
export interface TaskControl {
  /** Whether the allocation has been told to stop, or has failed. */
  readonly isAllocationEnding: boolean;
  /** Waits until the task runs, and returns the id of the run. Returns undefined if the task will not run again. */
  running(): Promise<string | undefined>;
  /** Resolves when the restart is recorded or no longer needed, or when the agent stops. It waits for an absent driver. */
  restart(reason: string): Promise<void>;
  /** Stops the task for good and marks it as failed. */
  fail(event: EventDraft): void;
  /** Keeps a resource open until the next start, or until the task has shut down completely. */
  keepOpen(resource: Disposable): void;
}

/** The state of a hook, which survives restarts of the agent. It must be serialisable as JSON. */
export interface HookMemory<State> {
  readonly state: State | undefined;
  /** Writes the state to disk. A hook saves what `undo` needs before it creates anything. */
  save(state: State): Result<void>;
}

export interface UndoContext {
  readonly allocId: string;
  readonly logger: Logger;
  /** Undefined when the leftovers of a killed `-dev` agent are removed, because its configuration is not known. */
  readonly environment: AllocEnvironment | undefined;
}

/** One step that prepares an allocation or a task. */
export interface Hook<Subject, Context, State> {
  /** The name is stored on disk, so it must not change. */
  readonly name: string;
  /**
   * Says when a hook that has succeeded runs again. Its additions are stored on disk, except with `every-start`. A hook
   * that has failed or was interrupted always runs again.
   */
  readonly repeats: "never" | "after-reboot" | "every-start";
  /**
   * By default, a hook is undone when all tasks have ended. With `removal`, it is undone only when the allocation's
   * files are removed.
   */
  readonly undoneAt?: "end" | "removal";
  /** Whether the hook also runs for a task that this agent has taken over, because later hooks need its additions to resume. */
  readonly runsAtTakeover?: boolean;
  /**
   * Whether later hooks resume without this one if it fails at a takeover or has to wait. They resume again once it has
   * succeeded.
   */
  readonly isOptionalAtTakeover?: boolean;
  isNeeded(subject: Subject, environment: AllocEnvironment): boolean;
  run(context: Context, memory: HookMemory<State>): HookResult | Promise<HookResult>;
  /**
   * Checks before each start that whatever the hook created still exists. If it does not, the hook is undone and runs
   * again.
   */
  isIntact?(state: State): boolean;
  /** Rebuilds the additions of an `every-start` hook when this agent takes over a task. */
  recall?(context: Context, state: State | undefined): Additions;
  /** Continues the hook's work for a running task that this agent has taken over. Only task hooks are resumed. */
  resume?(context: Context, memory: HookMemory<State>): void;
  /**
   * Removes what the saved state describes, and is not called without such a state. It is also called before unfinished or
   * lost work is done again. It must accept that things are missing, because an agent can be killed during `run` or `undo`.
   */
  undo?(state: State, context: UndoContext): Promise<Result<void>>;
}

/** An allocation as its runner finds it, before anything has run under this agent. */
export interface FoundAlloc extends GroupInJob {
  readonly environment: AllocEnvironment;
  readonly machine: Pick<AllocMachine, "tasks" | "isDone">;
}

export interface AllocHookContext extends AllocContext {
  /** Whether only poststop tasks are left to start. No stop aborts `signal` then, so a hook must not begin a long wait. */
  readonly haveMainTasksEnded: boolean;
}

export interface AllocHook<State = unknown> extends Hook<GroupInJob, AllocHookContext, State> {
  /**
   * Brings the journal and the node's other records of the hook's work into agreement, because either may be outdated or
   * lost. Returns the state if the work is in effect, and the hook then counts as done.
   */
  reconcile?(found: FoundAlloc, isDone: boolean): State | undefined;
}

export type TaskHook<State = unknown> = Hook<TaskInJob, TaskContext, State>;

export interface HookList {
  readonly alloc: readonly AllocHook[];
  readonly task: readonly TaskHook[];
}
