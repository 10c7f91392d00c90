import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { err, ok, type Result } from "#core/base";
import { canCreateCgroups, hierarchies } from "#client/cgroup";
import type { DriverContext, LaunchRequest, RunWatcher } from "#client/driver/contract";
import { listenerOf, outputRules } from "#client/driver/supervised";
import { findTool, type RunListener } from "#client/supervisor";

const FOREVER_SECONDS = String(2 ** 31 - 1);

/**
 * Returns the named pipes for the output of a task. The supervisor reads them as it does for its own tasks: it runs a
 * placeholder under the id of the run, whose shell keeps the pipes open even while no supervisor runs.
 */
export async function openPipes(
  { runId, logs }: LaunchRequest,
  watcher: RunWatcher,
  { supervisor }: DriverContext,
): Promise<Result<{ readonly stdout: string; readonly stderr: string }>> {
  if (logs.disabled) return ok({ stdout: "/dev/null", stderr: "/dev/null" });
  const command = findTool("sleep");
  if (command === undefined) return err("unavailable", "the program sleep is missing on this node; install coreutils");
  const outputs = { stdout: outputRules(logs, "stdout"), stderr: outputRules(logs, "stderr") };
  const placeholder = { runId, command, args: [FOREVER_SECONDS], cwd: "/", env: {}, ...outputs };
  const started = await supervisor.start(placeholder, placeholderListener(runId, watcher));
  return started.ok ? ok(supervisor.pipesOf(runId)) : started;
}

/**
 * Listens to the placeholder that an earlier agent has started. A supervisor that dies is replaced only while somebody
 * listens to one of its runs, and without a supervisor the task would block on its output.
 */
export function watchPipes(runId: string, watcher: RunWatcher, { supervisor }: DriverContext): void {
  if (existsSync(supervisor.pipesOf(runId).stdout)) void supervisor.attach(runId, placeholderListener(runId, watcher));
}

function placeholderListener(runId: string, watcher: RunWatcher): RunListener {
  return { ...listenerOf(runId, watcher), exited: () => undefined };
}

/** Names the control group of a run. Plugins expect the agent to create one only under version 2. */
export function cgroupOf(runId: string, { ownUid, isolation, stateDirectory }: DriverContext): string | undefined {
  if (ownUid !== 0 || hierarchies().version !== 2 || !canCreateCgroups()) return undefined;
  const agent = createHash("sha256").update(stateDirectory).digest("hex").slice(0, 8);
  return join("/", isolation.cgroupParent, `${runId}-${agent}.scope`);
}
