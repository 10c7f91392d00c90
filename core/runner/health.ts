import { events } from "./events.ts";
import type { EventDraft } from "./events.ts";
import type { TaskMachine } from "./task-machine.ts";
import { formatDuration } from "#core/values";

/**
 * The conditions under which a new allocation counts as healthy, from the `update` block of a job. Durations are in
 * nanoseconds.
 */
export interface HealthRules {
  readonly minHealthyTimeNs: number;
  readonly healthyDeadlineNs: number;
}

/** The state of the service checks that the health of an allocation depends on. */
export interface ChecksHealth {
  /** The time for which all checks have been passing. It is 0 while one is not passing, and infinite if there are none. */
  readonly passingMs: number;
  /** Says which check does not pass, and why. */
  readonly trouble: string | undefined;
}

const NO_CHECKS: ChecksHealth = { passingMs: Infinity, trouble: undefined };

export type Health =
  /** Judge again after `afterMs`, or when a task changes. */
  | { readonly kind: "undecided"; readonly afterMs: number }
  | { readonly kind: "healthy" }
  | { readonly kind: "unhealthy"; readonly event: EventDraft | undefined };

/**
 * Judges the health of an allocation that belongs to a deployment. It is healthy once its main tasks and sidecars have
 * run for `min_healthy_time` without a restart, its prestart hooks have succeeded, and its checks have passed for the
 * same time. It is unhealthy if a task ends or the deadline passes before that. `ageMs` returns the time since an
 * instant; do not subtract two readings of the wall clock instead, because that clock may jump. The deadline is
 * extended by `pausedMs`, the time in which no checks could run.
 */
export function judgeHealth(
  tasks: Iterable<TaskMachine>,
  rules: HealthRules,
  beganAtMs: number,
  ageMs: (instantMs: number) => number,
  checks = NO_CHECKS,
  pausedMs = 0,
): Health {
  const judged = [...tasks].filter((task) => task.spec.stage !== "poststop");
  const lasting = judged.filter((task) => task.spec.stage === "main" || task.spec.sidecar);
  const isBroken = judged.some((task) => task.state.failed) || lasting.some((task) => task.isDead);
  if (isBroken) return { kind: "unhealthy", event: undefined };
  // A rollout cannot wait until the schedule resumes a paused task, so it ignores such tasks and the tasks of later
  // stages that wait for them.
  const hasPause = judged.some(({ phase }) => phase === "paused");
  const running = [...lasting, ...judged.filter(isRetriedHook)];
  const awaited = hasPause ? running.filter(({ phase }) => phase !== "paused" && phase !== "waiting") : running;
  const isUp = awaited.every((task) => task.state.state === "running");
  const upMs = Math.min(...awaited.map((task) => ageMs(task.state.startedAtMs ?? 0)));
  const isPassing = checks.trouble === undefined;
  const toHealthyMs = isUp && isPassing ? rules.minHealthyTimeNs / 1e6 - Math.min(upMs, checks.passingMs) : Infinity;
  if (toHealthyMs <= 0) return { kind: "healthy" };
  const toDeadlineMs = rules.healthyDeadlineNs / 1e6 + pausedMs - ageMs(beganAtMs);
  if (toDeadlineMs <= 0)
    return { kind: "unhealthy", event: events.unhealthy(lateMessage(rules, isUp ? checks : NO_CHECKS)) };
  return { kind: "undecided", afterMs: Math.min(toHealthyMs, toDeadlineMs) };
}

/**
 * Whether a task is a poststart hook that is being retried. It may still fail the allocation, so it counts like a main
 * task until it succeeds.
 */
function isRetriedHook({ spec, state, isDead }: TaskMachine): boolean {
  return spec.stage === "poststart" && !spec.sidecar && !isDead && state.restarts > 0;
}

function lateMessage(rules: HealthRules, { trouble, passingMs }: ChecksHealth): string {
  const [wanted, deadline] = [formatDuration(rules.minHealthyTimeNs), formatDuration(rules.healthyDeadlineNs)];
  if (trouble !== undefined) return `Not healthy by healthy_deadline of ${deadline}: ${trouble}`;
  if (passingMs * 1e6 < rules.minHealthyTimeNs)
    return `Checks not passing for min_healthy_time of ${wanted} by healthy_deadline of ${deadline}`;
  return `Task not running for min_healthy_time of ${wanted} by healthy_deadline of ${deadline}`;
}
