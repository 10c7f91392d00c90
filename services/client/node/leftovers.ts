import { existsSync } from "node:fs";
import { join } from "node:path";
import { err, type Logger, ok, type Result, type Timers } from "#core/base";
import {
  AllocStore,
  killRulesOf,
  type StoredAlloc,
  tasksWithoutRun,
  undoAbandoned,
  withInterruptedRuns,
} from "#client/alloc";
import type { KillRuleOf } from "#client/driver/contract";
import { endContainers } from "#client/driver/docker";
import { isSame, signalNumber } from "#client/process";
import { type RunStatus, SupervisorLink } from "#client/supervisor";
import { removeTree } from "#client/task";
import { sleep } from "#client/waiting";
import { refuseForeign } from "./foreign.ts";
import { lockDirectory, lockHolder } from "./lock.ts";
import { stopPluginTasks } from "./plugins.ts";
import { RegionMemory } from "./region-memory.ts";

export interface StopOptions {
  readonly stateDirectory: string;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly supervisorEntry?: string | undefined;
}

export interface LeftoverOptions extends StopOptions {
  readonly allocDirectory: string;
}

const SIGINT = 2;
const SIGKILL = 9;
const END_STEP_MS = 20;
const KILL_MS = 5_000;

/**
 * Ends the tasks that a dead client has left running, and removes its files. If that client is still alive or never
 * existed, returns false and changes nothing. This is for the folders of `-dev` agents, whose tasks nobody will take
 * over.
 */
export async function reapLeftovers(options: LeftoverOptions): Promise<boolean> {
  const holder = lockHolder(options.stateDirectory);
  if (holder === undefined || isSame(holder)) return false;
  const atOnce: KillRuleOf = () => ({ signal: "SIGKILL", timeoutMs: 0 });
  if (!(await stopPluginTasks(options, linkTo(options), atOnce)).ok) return false;
  const link = linkTo(options);
  if (link.hasRuns) {
    await endRuns(link, options.timers, atOnce);
    const ended = await link.list();
    for (const run of ended.ok ? ended.value : []) await link.release(run.runId);
    await link.leave();
    link.close();
  }
  if (!(await endContainers(join(options.stateDirectory, "drivers"), "remove", options.timers)).ok) return false;
  if (!(await undoAbandoned(options.stateDirectory, { logger: options.logger, environment: undefined }))) return false;
  for (const folder of [options.allocDirectory, options.stateDirectory]) await removeTree(folder);
  return true;
}

/**
 * Ends the tasks and the supervisor that an agent has left running, and returns the number of tasks. Nothing is
 * removed. The next agent learns how the tasks ended, and restarts those that the servers still want.
 */
export async function stopTasks(options: StopOptions, maxKillTimeoutMs: number): Promise<Result<number>> {
  const { stateDirectory, timers } = options;
  if (!existsSync(stateDirectory))
    return err("not_found", `${stateDirectory} does not exist`, { hint: "name the data directory of the agent" });
  // Only the agent's user may stop the tasks. The supervisor would refuse any other user, and the next agent could not
  // read the files that another user has written.
  const refused = refuseForeign(stateDirectory);
  if (refused) return refused;
  const lock = lockDirectory(stateDirectory);
  if (!lock.ok && lock.failure.code === "conflict")
    return err("conflict", lock.failure.message, { hint: "stop that agent first, and then run this command again" });
  if (!lock.ok) return lock;
  using _ = lock.value;
  const stored = prepareAllocations(options);
  if (!stored.ok) return stored;
  const ruleOf = killRulesOf(stored.value, maxKillTimeoutMs);
  // These come first, because the supervisor must read their output until they have ended.
  const ofPlugins = await stopPluginTasks(options, linkTo(options), ruleOf);
  const [processes, containers] = await Promise.all([
    stopProcesses(options, ruleOf),
    endContainers(join(stateDirectory, "drivers"), ruleOf, timers, (runIds) => markInterrupted(options, runIds)),
  ]);
  if (!ofPlugins.ok) return ofPlugins;
  if (!processes.ok) return processes;
  if (!containers.ok) return containers;
  const lost = tasksWithoutRun(stored.value, new Set(linkTo(options).runIds));
  if (lost.length === 0) return ok(ofPlugins.value + processes.value + containers.value);
  return err("not_found", `the supervisor has lost the files of tasks that may still be running: ${lost.join(", ")}`, {
    hint: "start the agent, which ends them if it uses control groups; otherwise end their processes yourself",
  });
}

async function stopProcesses(options: StopOptions, ruleOf: KillRuleOf): Promise<Result<number>> {
  const { timers } = options;
  const link = linkTo(options);
  if (!link.hasRuns) return ok(0);
  const found = await liveRuns(link);
  const marked = found.ok ? markInterrupted(options, new Set(found.value.map(({ runId }) => runId))) : found;
  if (!marked.ok) {
    link.close();
    return marked;
  }
  const ended = await endRuns(link, timers, ruleOf);
  const supervisor = link.end();
  if (supervisor)
    for (let waitedMs = 0; isSame(supervisor) && waitedMs < KILL_MS; waitedMs += END_STEP_MS)
      await sleep(timers, END_STEP_MS);
  return ended.ok ? marked : ended;
}

/** Records that the exits of these runs count as failures, and returns their number. Signal them only if this succeeds. */
function markInterrupted({ stateDirectory, timers, logger }: StopOptions, runIds: ReadonlySet<string>): Result<number> {
  const store = new AllocStore({ stateDirectory, timers, logger });
  const stored = store.readAll();
  store.close();
  if (!stored.ok) return stored;
  for (const alloc of stored.value) {
    const progress = withInterruptedRuns(alloc, runIds);
    const written = progress && store.replaceProgress(alloc.allocation.id, progress);
    if (written?.ok === false) return written;
  }
  return ok(runIds.size);
}

/**
 * Returns the stored allocations. Those that their region has forgotten are marked as stopped, so that the next agent
 * does not start them again.
 */
function prepareAllocations({ stateDirectory, timers, logger }: StopOptions): Result<readonly StoredAlloc[]> {
  const region = RegionMemory.open(stateDirectory, logger);
  if (!region.ok) return region;
  const store = new AllocStore({ stateDirectory, timers, logger });
  const stored = store.readAll();
  store.close();
  if (!stored.ok) return stored;
  for (const { allocation, progress } of stored.value) {
    if (!progress || !region.value.isForgotten(allocation.id)) continue;
    const written = store.replaceProgress(allocation.id, { ...progress, isStopping: true });
    if (!written.ok) return written;
  }
  return stored;
}

function linkTo({ stateDirectory, timers, logger, supervisorEntry }: StopOptions): SupervisorLink {
  return new SupervisorLink({ directory: join(stateDirectory, "supervisor"), timers, logger, entry: supervisorEntry });
}

async function liveRuns(link: SupervisorLink): Promise<Result<readonly RunStatus[]>> {
  const listed = await link.list();
  return listed.ok ? ok(listed.value.filter((run) => !run.exit)) : listed;
}

/** Stops all runs according to their kill rules, and waits until they exit. */
async function endRuns(link: SupervisorLink, timers: Timers, ruleOf: KillRuleOf): Promise<Result<void>> {
  const delivered = new Map<string, number>();
  for (let waitedMs = 0; ; waitedMs += END_STEP_MS) {
    const live = await liveRuns(link);
    if (!live.ok)
      return err("unavailable", `tasks may still be running: ${live.failure.message}`, {
        hint: "run this command again",
      });
    if (live.value.length === 0) return ok(undefined);
    if (live.value.every(({ runId }) => waitedMs >= ruleOf(runId).timeoutMs + KILL_MS))
      return err("timeout", `${live.value.length} tasks are still running`);
    for (const { runId } of live.value) {
      const { signal = "SIGINT", timeoutMs } = ruleOf(runId);
      const due = waitedMs > 0 && waitedMs >= timeoutMs ? SIGKILL : (signalNumber(signal) ?? SIGINT);
      if (delivered.get(runId) !== due && (await link.signal(runId, due)).ok) delivered.set(runId, due);
    }
    await sleep(timers, END_STEP_MS);
  }
}
