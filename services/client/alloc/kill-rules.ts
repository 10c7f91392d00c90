import type { AllocSnapshot } from "#core/runner";
import type { KillRule, KillRuleOf } from "#client/driver/contract";
import type { StoredAlloc } from "./store.ts";
import { runIdOf } from "./run-ids.ts";

/** The rule for a run whose allocation is not on disk. It matches the defaults of `kill_signal` and `kill_timeout`. */
const DEFAULT_RULE: KillRule = { signal: undefined, timeoutMs: 5_000 };

const SUPERVISED_DRIVERS = new Set(["raw_exec", "exec", "java", "qemu", "envoy"]);

/** Finds the `kill_signal` and `kill_timeout` of the runs that an agent has left behind. */
export function killRulesOf(stored: readonly StoredAlloc[], maxKillTimeoutMs: number): KillRuleOf {
  const rules = new Map<string, KillRule>();
  for (const { allocation, progress } of stored) {
    const group = allocation.job?.taskGroups?.find(({ name }) => name === allocation.taskGroup);
    for (const { name, killSignal, killTimeoutNs } of group?.tasks ?? [])
      rules.set(runIdOf(allocation.id, name, progress?.tasks[name]?.run ?? 1), {
        signal: killSignal === "" ? undefined : killSignal,
        timeoutMs: Math.min(killTimeoutNs / 1e6, maxKillTimeoutMs),
      });
  }
  return (runId) => rules.get(runId) ?? DEFAULT_RULE;
}

/**
 * Returns the progress of an allocation in which the exits of these runs count as failures, or undefined if none of
 * them is its own. A task that exits with 0 at its kill signal would otherwise seem to have finished its work.
 */
export function withInterruptedRuns(
  { allocation, progress }: StoredAlloc,
  runIds: ReadonlySet<string>,
): AllocSnapshot | undefined {
  const interrupted = Object.entries(progress?.tasks ?? {})
    .filter(([name, task]) => runIds.has(runIdOf(allocation.id, name, task.run)) && !task.isRestartAsked)
    .map(([name, task]) => [name, { ...task, isRestartAsked: true, isFailing: true }] as const);
  if (!progress || interrupted.length === 0) return undefined;
  return { ...progress, tasks: { ...progress.tasks, ...Object.fromEntries(interrupted) } };
}

/** Names the tasks that were running under the supervisor, but whose runs are not among its `runIds`. */
export function tasksWithoutRun(stored: readonly StoredAlloc[], runIds: ReadonlySet<string>): string[] {
  return stored.flatMap(({ allocation, progress }) => {
    const group = allocation.job?.taskGroups?.find(({ name }) => name === allocation.taskGroup);
    return (group?.tasks ?? []).flatMap(({ name, driver }) => {
      const task = SUPERVISED_DRIVERS.has(driver) ? progress?.tasks[name] : undefined;
      const isLost = task?.state.state === "running" && !runIds.has(runIdOf(allocation.id, name, task.run));
      return isLost ? `${allocation.name}/${name}` : [];
    });
  });
}
