import type { EventDraft, Exit } from "./events.ts";
import type { PauseState } from "./pause.ts";

export type TaskTimer = "restart" | "kill" | "shutdown-delay";

export type TaskInput =
  | { readonly kind: "begin" }
  | { readonly kind: "prepared" }
  /**
   * `recoverable` is true if trying again may help, for example after a download failed. It is false if the job itself
   * is wrong.
   */
  | { readonly kind: "prepare-failed"; readonly event: EventDraft; readonly recoverable: boolean }
  | { readonly kind: "started"; readonly run: number }
  | { readonly kind: "start-failed"; readonly run: number; readonly message: string; readonly recoverable: boolean }
  /** The node lacks the resources to prepare or start the task, which does not count against the restart policy. */
  | { readonly kind: "postponed"; readonly event: EventDraft }
  /**
   * The driver has not begun the run, because the task was stopped first or because the previous agent died. In the
   * second case the hooks run again, because the machine may have been restarted.
   */
  | { readonly kind: "never-started" }
  /** Stops the task for good and marks it as failed. */
  | { readonly kind: "fail"; readonly event: EventDraft }
  | { readonly kind: "exited"; readonly exit: Exit }
  | { readonly kind: "timer"; readonly timer: TaskTimer }
  | { readonly kind: "kill"; readonly why?: EventDraft | undefined; readonly skipShutdownDelay?: boolean }
  /** `isFailure` means that the task is unhealthy, and makes the restart count against the restart policy. */
  | { readonly kind: "restart"; readonly reason: string; readonly isFailure?: boolean }
  | { readonly kind: "pause"; readonly state: PauseState }
  /** Adds an event to the task and changes nothing else. */
  | { readonly kind: "note"; readonly event: EventDraft };
