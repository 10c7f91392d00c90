import type { Result } from "#core/base";
import type { Exit } from "#core/runner";
import type { ProcessSession, ProcessSet } from "#client/process";
import type { LaunchRequest } from "./launch.ts";

/** The reason why a task could not be started. Trying again can help only if `recoverable` is true. */
export interface DriverFailure {
  readonly message: string;
  readonly recoverable: boolean;
}

export type StartResult =
  | { readonly ok: true; readonly pid: number }
  | { readonly ok: false; readonly failure: DriverFailure };

/** Receives what happens to a run. `exited` is called once. */
export interface RunWatcher {
  exited(exit: Exit): void;
  /** Adds a message to the events of the task. */
  noticed(message: string): void;
}

export interface DriverFingerprint {
  readonly detected: boolean;
  readonly healthy: boolean;
  /** The description in the node's status: the reason why the driver was not detected, or `Healthy`. */
  readonly description: string;
  readonly attributes: Readonly<Record<string, string>>;
  /** The schema of a task's `config` block, if the servers do not know the driver. */
  readonly taskSchema?: string;
}

/** The resources that a run uses now. */
export interface TaskUsage {
  readonly rssBytes: number;
  readonly userSeconds: number;
  readonly systemSeconds: number;
}

export interface DriverCapabilities {
  /**
   * The files of the node that the task sees: all (`none`), chosen folders (`chroot`), or only an image. With
   * `chroot` and `image`, it finds its own folders at `isolatedDirectories`.
   */
  readonly filesystem: "none" | "chroot" | "image";
  /** Whether the driver acts on the `mounts` of a launch request. */
  readonly canMount: boolean;
  /** The user of the node that runs a task, and owns its folders, if the job names none. */
  readonly defaultUser?: string;
}

export interface ExecRequest {
  /** The program and its arguments. */
  readonly command: readonly string[];
  /** Variables in addition to those of the task. */
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** Marks a script, which gets no input and is given up after this time. */
  readonly scriptTimeoutMs?: number;
  readonly terminal: { readonly rows: number; readonly columns: number } | undefined;
}

/** A command that runs inside a task. With a terminal, all output arrives on `stdout`. */
export type ExecSession = Omit<ProcessSession, "pid">;

/**
 * Lets a driver create the network namespace of a group itself, if its tasks cannot join a namespace that was created
 * elsewhere. Both methods are idempotent.
 */
export interface NetworkOwner {
  /** Returns the path of a namespace that has only a loopback interface. It outlives the agent. */
  create(allocId: string, hostname: string, signal: AbortSignal): Promise<Result<{ readonly namespacePath: string }>>;
  remove(allocId: string): Promise<Result<void>>;
}

/** The address that a driver has given to a task, and the ports on it by their labels. */
export interface TaskAddress {
  readonly ip: string;
  readonly ports: Readonly<Record<string, number>>;
}

/** The time of an exit in milliseconds, or "unknown" if the driver knows only that the process is gone. */
export type ExitTime = number | "unknown";

export interface Driver {
  readonly name: string;
  readonly capabilities: DriverCapabilities;
  readonly groupNetwork?: NetworkOwner | undefined;
  /** The signal that is sent if the job names no kill signal. */
  readonly defaultKillSignal: string;
  /**
   * Reports whether the driver works on this machine. The node calls this when it starts and every few seconds
   * afterwards, so it must be cheap.
   */
  fingerprint(): Promise<DriverFingerprint>;
  /**
   * Starts a run. If `signal` aborts, a slow start gives up and fails. A start that is nearly complete may still
   * succeed.
   */
  start(request: LaunchRequest, watcher: RunWatcher, signal?: AbortSignal): Promise<StartResult>;
  /** Takes over a run that an earlier agent started. Fails with `not_found` if its process is unknown. */
  recover(runId: string, watcher: RunWatcher): Promise<Result<{ readonly pid: number }>>;
  /** The time at which the process of a run has exited, if it has. Its watcher may not have been told yet. */
  exitTimeMs?(runId: string): ExitTime | undefined;
  /**
   * Asks the daemon or plugin behind this driver whether a run is still alive. Fails with `not_found` if the run has
   * ended, and with `unavailable` if nobody can tell at the moment. A task must not be able to cause the latter. A driver
   * that sees its processes itself needs only `exitTimeMs`.
   */
  confirm?(runId: string): Promise<Result<void>>;
  /** The processes of a run that was started or recovered, if they can be killed without this driver. */
  processesOf?(runId: string): ProcessSet | undefined;
  signal(runId: string, signal: string): Promise<Result<void>>;
  /** Begins to end a run, which may take `timeoutMs`. A driver without this is told to send the signal. */
  stop?(runId: string, signal: string, timeoutMs: number): Promise<Result<void>>;
  /** Forgets a run whose end has been recorded on disk. */
  release(runId: string): Promise<void>;
  /** Waits for releases that are under way, because no later agent will finish them. */
  settle?(): Promise<void>;
  /**
   * Kills and forgets every run that is not in `claimed`. Such runs remain if the previous agent died before it could
   * clean them up.
   */
  forgetOthers(claimed: ReadonlySet<string>): Promise<void>;
  /** Lists the runs that earlier agents have not released. A task whose progress was lost continues with its latest. */
  leftRuns?(): readonly string[];
  usage(runId: string): Promise<Result<TaskUsage>>;
  /** Runs a command inside a task, until it exits or `signal` aborts. A driver without this cannot run commands. */
  exec?(runId: string, request: ExecRequest, signal: AbortSignal): Promise<Result<ExecSession>>;
  /** The address for `address_mode = "driver"`, once the run has been started or recovered. */
  address?(runId: string): TaskAddress | undefined;
}
