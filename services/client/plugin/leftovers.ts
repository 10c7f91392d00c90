import { setMaxListeners } from "node:events";
import { constants } from "node:os";
import { err, messageWithHint, ok, type Result } from "#core/base";
import type { KillRuleOf } from "#client/driver/contract";
import { isSame, sendSignal } from "#client/process";
import { sleep } from "#client/waiting";
import { Driver } from "#plugin-protocol/driver";
import { Channel } from "./channel.ts";
import { Plugin, type ProgramRecord, programRecords } from "./plugin.ts";
import { removeSocket } from "./process.ts";
import { PluginRun, runRecords } from "./run.ts";
import type { PluginContext } from "./settings.ts";

const DESTROY_MS = 5_000;
const END_STEP_MS = 10;
const END_MS = 2_000;
/** The time that a plugin gets to end a task, in addition to the task's `kill_timeout`. */
const KILL_MS = 15_000;

/** Ends the plugins that a killed agent has left running. They cannot be kept, because nobody reads their log. */
export async function endPreviousProcesses(context: Omit<PluginContext, "closed">): Promise<void> {
  const records = [...programRecords(context.stateDirectory).all().values()];
  await Promise.all(records.map((record) => endPrevious(record, context)));
}

async function endPrevious(record: ProgramRecord, context: Omit<PluginContext, "closed">): Promise<void> {
  const { identity, process, target } = record;
  if (process && isSame(process)) {
    // If the agent died during a start, it never got the handle of the task, so only this process can end the task.
    const runs = identity?.kind === "driver" ? runRecords(context.stateDirectory, identity.name).all().values() : [];
    const channel = new Channel(target, context.timers);
    const destroy = (taskId: string) =>
      channel.call(Driver.method.destroyTask, { taskId, force: true }, { timeoutMs: DESTROY_MS });
    await Promise.all([...runs].filter(({ handle }) => handle === undefined).map(({ taskId }) => destroy(taskId)));
    channel.close();
    sendSignal(process, constants.signals.SIGKILL);
    for (let waitedMs = 0; isSame(process) && waitedMs < END_MS; waitedMs += END_STEP_MS)
      await sleep(context.timers, END_STEP_MS);
  }
  removeSocket(target);
}

/**
 * Ends the tasks of plugin drivers while no agent runs, and returns their number. The plugins are started as the last
 * agent has started them. The records of the runs remain, so that the next agent learns how they have ended.
 */
export async function endPluginTasks(
  ports: Omit<PluginContext, "closed">,
  ruleOf: KillRuleOf,
): Promise<Result<number>> {
  await endPreviousProcesses(ports);
  let count = 0;
  for (const record of programRecords(ports.stateDirectory).all().values()) {
    const ended = await endTasksOf(record, ports, ruleOf);
    if (!ended.ok) return ended;
    count += ended.value;
  }
  return ok(count);
}

async function endTasksOf(
  { launch, identity }: ProgramRecord,
  ports: Omit<PluginContext, "closed">,
  ruleOf: KillRuleOf,
): Promise<Result<number>> {
  if (identity?.kind !== "driver") return ok(0);
  const records = runRecords(ports.stateDirectory, identity.name);
  const live = [...records.all()].filter(([, { handle, exit }]) => handle !== undefined && exit === undefined);
  if (live.length === 0) return ok(0);
  const abort = new AbortController();
  setMaxListeners(0, abort.signal);
  const plugin = new Plugin(launch, identity, { ...ports, closed: abort.signal });
  const served = await plugin.serve(await plugin.start(), { prepare: () => Promise.resolve(ok(undefined)) });
  const end = ([runId, record]: (typeof live)[number]): Promise<boolean> => {
    const { signal = "", timeoutMs } = ruleOf(runId);
    const run = new PluginRun(runId, record, { plugin, records });
    run.stop(signal, timeoutMs);
    return Promise.race([run.follow(), sleep(ports.timers, timeoutMs + KILL_MS, abort.signal).then(() => false)]);
  };
  const left = served.ok ? (await Promise.all(live.map(end))).filter((hasEnded) => !hasEnded).length : live.length;
  abort.abort();
  await plugin.end();
  if (left === 0) return ok(live.length);
  const reason = served.ok ? "it did not end them in time" : messageWithHint(served.failure);
  return err("unavailable", `${left} tasks of the plugin ${launch.program} may still be running: ${reason}`, {
    hint: "repair the plugin, and run this command again",
  });
}
