import { type Job, runningHoursOf, type Task, type TaskGroup } from "#core/model";
import type { RunningHours } from "#core/values";
import type { RestartRules } from "./restart-tracker.ts";

/**
 * The stage in which a task runs: before the main tasks, as a main task, once the main tasks run, or after they have
 * ended.
 */
export type Stage = "prestart" | "main" | "poststart" | "poststop";

/** The settings of a task that the state machines need. Durations are in nanoseconds. */
export interface TaskSpec {
  readonly name: string;
  readonly stage: Stage;
  /** A sidecar runs beside the main tasks, instead of before or after them. */
  readonly sidecar: boolean;
  readonly leader: boolean;
  readonly killSignal: string;
  readonly killTimeoutNs: number;
  readonly shutdownDelayNs: number;
  readonly restart: RestartRules;
  /** The times at which the task may run, if it has a `schedule` block. */
  readonly hours?: RunningHours | undefined;
}

export interface SpecLimits {
  /** The setting `max_kill_timeout` of the client. */
  readonly maxKillTimeoutNs: number;
  /** The signal that the task's driver sends if the job names none. */
  readonly defaultKillSignal: string;
  readonly localTimeZone: () => string;
}

const NO_RESTARTS = { attempts: 0, intervalNs: 0, delayNs: 0, mode: "fail" };

export function taskSpec(job: Job, group: TaskGroup, task: Task, limits: SpecLimits): TaskSpec {
  const stage = stageOf(task);
  const sidecar = task.lifecycle?.sidecar === true && (stage === "prestart" || stage === "poststart");
  const policy = task.restartPolicy ?? group.restartPolicy ?? NO_RESTARTS;
  return {
    name: task.name,
    stage,
    sidecar,
    leader: task.leader,
    killSignal: task.killSignal === "" ? limits.defaultKillSignal : task.killSignal,
    killTimeoutNs: Math.min(task.killTimeoutNs, limits.maxKillTimeoutNs),
    shutdownDelayNs: task.shutdownDelayNs,
    hours: hoursOf(task, limits),
    restart: {
      attempts: policy.attempts,
      intervalNs: policy.intervalNs,
      delayNs: policy.delayNs,
      mode: policy.mode === "delay" ? "delay" : "fail",
      onSuccess: restartsOnSuccess(job.type, stage, sidecar),
    },
  };
}

/**
 * Returns the hours of a task's schedule. A schedule that this node cannot read, for example because it lacks the time
 * zone, is ignored here; the task fails its validation instead.
 */
function hoursOf(task: Task, { localTimeZone }: SpecLimits): RunningHours | undefined {
  const hours = runningHoursOf(task, localTimeZone);
  return hours.ok ? hours.value : undefined;
}

function stageOf(task: Task): Stage {
  const hook = task.lifecycle?.hook;
  return hook === "prestart" || hook === "poststart" || hook === "poststop" ? hook : "main";
}

/**
 * Service tasks and sidecars should always run, so they restart even after success. Batch tasks and hooks are meant to
 * end.
 */
function restartsOnSuccess(jobType: string, stage: Stage, sidecar: boolean): boolean {
  if (stage !== "main") return sidecar;
  return jobType === "service" || jobType === "system";
}
