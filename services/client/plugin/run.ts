import { fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { durationFromMs } from "@bufbuild/protobuf/wkt";
import { err, ok, type Result, type TimerHandle } from "#core/base";
import type { Exit } from "#core/runner";
import { removeCgroup } from "#client/cgroup";
import type { RunWatcher, TaskAddress } from "#client/driver/contract";
import { bootId } from "#client/process";
import { sleep, timeLimit, untilAborted } from "#client/waiting";
import {
  Driver,
  StartTaskResponse_Result as StartOutcome,
  type TaskConfigSchema,
  TaskHandleSchema,
} from "#plugin-protocol/driver";
import { type Channel, clipped } from "./channel.ts";
import { rateLimited } from "./output.ts";
import type { Plugin } from "./plugin.ts";
import { Records } from "./records.ts";

/** A task counts as lost when no process of its plugin has taken it over for this long. It is killed when one does. */
const ABSENCE_MS = 300_000;
const RETRY_MS = 500;
const RETRY_LONGEST_MS = 30_000;
const DESTROY_MS = 60_000;
/** The time that a plugin has to report the exit of a task, after it should have killed the task. */
const KILLED_MS = 60_000;
/** The time that a new or stalled process of the plugin has to report an exit that has happened in its absence. */
const CATCH_UP_MS = 1_000;
/** The time by which the report of an exit may trail a prompt health check. Plugins answer their calls in any order. */
const TRAIL_MS = 250;
/** Each event of a task is written to the disk and sent to the servers. */
const EVENT_RATE = { countMax: 10, periodMs: 10_000 };

/** With this record, the next agent or the next process of the plugin can take over a task. */
export interface RunRecord {
  readonly taskId: string;
  readonly boot: string;
  readonly cgroup?: string | undefined;
  /** The plugin's own description of the task, in Base64. It is missing until the plugin has confirmed the start. */
  readonly handle?: string;
  readonly address?: TaskAddress | undefined;
  readonly exit?: Exit;
}

export function runRecords(stateDirectory: string, driver: string): Records<RunRecord> {
  return new Records(stateDirectory, "drivers", driver, "runs");
}

interface RunHost {
  readonly plugin: Plugin;
  readonly records: Records<RunRecord>;
  /** Called whenever a process of the plugin has taken on the task. `signal` aborts when the task has ended. */
  readonly attached?: (channel: Channel, signal: AbortSignal) => void;
}

/** Follows one task of a plugin driver until it has ended and is cleaned up, across restarts of the plugin. */
export class PluginRun {
  watcher: RunWatcher | undefined;
  /** Passes an event of the plugin on to the watcher, unless there are too many. */
  readonly notice: (message: string) => void;
  readonly #runId: string;
  readonly #host: RunHost;
  #record: RunRecord;
  /** The connection to the process of the plugin that knows the task. */
  #channel: Channel | undefined;
  #attaching: Promise<Result<unknown>> | undefined;
  #following: Promise<boolean> | undefined;
  #wantedStop: { readonly signal: string; readonly timeoutMs: number } | undefined;
  /** Runs while no process of the plugin knows the task, however often the plugin is started meanwhile. */
  #absence: TimerHandle | undefined;
  /** The number of recoveries in a row that a running plugin has put off, and its last reason. */
  #putOff = { count: 0, reason: "" };
  /** Whether the plugin has only just taken over the task, so that it may be about to report an exit. */
  #isCatchingUp = false;
  readonly #ended = new AbortController();
  /** Aborts when the exit of a killed task is no longer worth waiting for. */
  readonly #overdue = new AbortController();

  constructor(runId: string, record: RunRecord, host: RunHost) {
    this.#runId = runId;
    this.#record = record;
    this.#host = host;
    this.notice = rateLimited(
      EVENT_RATE,
      host.plugin.context.timers,
      (message) => this.watcher?.noticed(clipped(message)),
      (count) => this.watcher?.noticed(`${count} events were dropped, because the plugin sends too many`),
    );
  }

  get record(): RunRecord {
    return this.#record;
  }

  /** Starts the task. It fails with `invalid` unless trying again can help. */
  async start(channel: Channel, task: MessageInitShape<typeof TaskConfigSchema>): Promise<Result<void>> {
    const answer = await channel.call(Driver.method.startTask, { task }, { timeoutMs: Infinity });
    if (!answer.ok) return answer.failure.code === "io" ? err("invalid", answer.failure.message) : answer;
    const { result, driverErrorMsg, handle, networkOverride: network } = answer.value;
    if (result !== StartOutcome.SUCCESS || handle === undefined) {
      const message = clipped(driverErrorMsg) || "the plugin did not start the task, and gave no reason";
      return err(result === StartOutcome.RETRY ? "io" : "invalid", message);
    }
    this.#knownTo(channel);
    return this.save({
      handle: Buffer.from(toBinary(TaskHandleSchema, handle)).toString("base64"),
      address: network?.addr ? { ip: network.addr, ports: network.portMap } : undefined,
    });
  }

  save(changes: Partial<RunRecord> = {}): Result<void> {
    this.#record = { ...this.#record, ...changes };
    return this.#host.records.write(this.#runId, this.#record);
  }

  /** Returns the connection once the plugin knows the task. A new process of the plugin is given its handle first. */
  async reach(timeoutMs: number): Promise<Result<Channel>> {
    const { plugin } = this.#host;
    const channel = await plugin.connected(timeoutMs);
    if (channel === undefined) return err("unavailable", plugin.trouble);
    if (channel === this.#channel) return ok(channel);
    const attached = await (this.#attaching ??= this.#attach(channel).finally(() => (this.#attaching = undefined)));
    return attached.ok ? ok(channel) : attached;
  }

  /** Finds out whether the task still runs. See `Driver.confirm`. */
  async confirm(): Promise<Result<void>> {
    const isHealthy = this.#channel !== undefined && (await this.#hearOut(this.#channel));
    if (this.#record.exit) return err("not_found", "the task has ended");
    if (!isHealthy) return err("unavailable", "the plugin has ended or does not answer");
    return this.#isCatchingUp ? err("unavailable", "the plugin is still taking over the task") : ok(undefined);
  }

  /** Returns whether the plugin is healthy, after it has had time to report an exit that has already happened. */
  async #hearOut(channel: Channel): Promise<boolean> {
    const { timers } = this.#host.plugin.context;
    let patienceMs = TRAIL_MS;
    const slow = timers.after(TRAIL_MS, () => (patienceMs = CATCH_UP_MS));
    const isHealthy = !channel.closed.aborted && (await channel.isHealthy());
    slow.cancel();
    if (!isHealthy) return false;
    const over = new AbortController();
    const limit = timeLimit(timers, patienceMs, () => over.abort());
    await untilAborted(AbortSignal.any([over.signal, this.#ended.signal, channel.closed]));
    limit.cancel();
    return !channel.closed.aborted;
  }

  /** Asks the plugin to end the task. The request is repeated for each new process of the plugin. */
  stop(signal: string, timeoutMs: number): void {
    this.#wantedStop = { signal, timeoutMs };
    if (this.#channel) void this.#sendStop(this.#channel);
  }

  /** Resolves with true when the task has ended and is cleaned up, or with false if the agent stops before that. */
  follow(): Promise<boolean> {
    return (this.#following ??= this.#follow());
  }

  /** Kills the task if it still runs, and then removes its record. */
  async discard(): Promise<void> {
    this.watcher = undefined;
    this.stop("SIGKILL", 0);
    if (await this.follow()) this.#host.records.remove(this.#runId);
  }

  async #follow(): Promise<boolean> {
    const { timers, closed } = this.#host.plugin.context;
    while (this.#record.handle !== undefined && !(await this.#finish()) && !closed.aborted)
      await sleep(timers, Math.min(RETRY_MS * (1 + this.#putOff.count), RETRY_LONGEST_MS), closed);
    this.#endAbsence();
    if (closed.aborted) return false;
    // The exit is reported last, so that the next run finds its log files, ports and names free.
    await this.#clearAway();
    if (this.#record.exit) this.#report(this.#record.exit);
    return true;
  }

  /** Waits for the exit of the task, and lets the plugin remove it. Returns false if the plugin went away first. */
  async #finish(): Promise<boolean> {
    const { plugin } = this.#host;
    if (this.#channel === undefined || this.#channel.closed.aborted)
      this.#absence ??= timeLimit(plugin.context.timers, ABSENCE_MS, () => void this.#giveUp());
    if (!(await plugin.connected(ABSENCE_MS))) return false;
    const reached = await this.reach(0);
    const exit = reached.ok ? await this.#awaitExit(reached.value) : reached;
    if (plugin.context.closed.aborted || (!exit.ok && exit.failure.code === "unavailable")) return false;
    this.#ended.abort();
    this.save({ exit: this.#record.exit ?? (exit.ok ? exit.value : this.#unseen(exit.failure.message)) });
    return this.#destroy();
  }

  async #awaitExit(channel: Channel): Promise<Result<Exit>> {
    const { taskId, exit } = this.#record;
    if (exit) return ok(exit);
    const { signal } = this.#overdue;
    const catchUp = timeLimit(this.#host.plugin.context.timers, CATCH_UP_MS, () => (this.#isCatchingUp = false));
    const answer = await channel.call(Driver.method.waitTask, { taskId }, { timeoutMs: Infinity, signal });
    catchUp.cancel();
    if (!answer.ok && signal.aborted)
      return err("timeout", `it has not reported the exit within ${KILLED_MS / 1000} s of the kill`);
    if (!answer.ok) return answer;
    const { result, err: problem } = answer.value;
    if (problem !== "") return err("io", clipped(problem));
    return ok({ code: result?.exitCode ?? 0, signal: result?.signal ?? 0, oomKilled: result?.oomKilled ?? false });
  }

  async #attach(channel: Channel): Promise<Result<unknown>> {
    const { taskId, handle = "" } = this.#record;
    const request = { taskId, handle: fromBinary(TaskHandleSchema, Buffer.from(handle, "base64")) };
    const recovered = await channel.call(Driver.method.recoverTask, request);
    this.#isCatchingUp = true;
    if (recovered.ok) this.#knownTo(channel);
    if (recovered.ok || !["timeout", "conflict"].includes(recovered.failure.code)) return recovered;
    // A plugin that is slow or suggests a retry must not make the task count as lost, because it would then run twice.
    this.#putOff = { count: this.#putOff.count + 1, reason: recovered.failure.message };
    return err("unavailable", recovered.failure.message);
  }

  #endAbsence(): void {
    this.#absence?.cancel();
    this.#absence = undefined;
  }

  #knownTo(channel: Channel): void {
    this.#channel = channel;
    this.#putOff = { count: 0, reason: "" };
    // The exit of a task must also be reported if the plugin crashes whenever it is told to remove the task.
    if (this.#record.exit === undefined) this.#endAbsence();
    this.#host.attached?.(channel, this.#ended.signal);
    void this.#sendStop(channel);
  }

  async #sendStop(channel: Channel): Promise<void> {
    if (this.#wantedStop === undefined || this.#ended.signal.aborted) return;
    const { signal, timeoutMs } = this.#wantedStop;
    const request = { taskId: this.#record.taskId, signal, timeout: durationFromMs(Math.ceil(timeoutMs)) };
    const { timers, closed } = this.#host.plugin.context;
    const over = AbortSignal.any([this.#ended.signal, closed]);
    void sleep(timers, timeoutMs + KILLED_MS, over).then(() => this.#overdue.abort());
    const stopped = await channel.call(Driver.method.stopTask, request, { timeoutMs: timeoutMs + DESTROY_MS });
    if (stopped.ok || stopped.failure.code === "unavailable" || this.#ended.signal.aborted) return;
    this.watcher?.noticed(`the plugin could not stop the task: ${stopped.failure.message}`);
    if (timeoutMs === 0) await this.#destroy();
  }

  /** Returns false if the plugin went away before it answered. */
  async #destroy(): Promise<boolean> {
    const { channel, context } = this.#host.plugin;
    const request = { taskId: this.#record.taskId, force: true };
    const destroyed = await channel?.call(Driver.method.destroyTask, request, { timeoutMs: DESTROY_MS });
    if (destroyed === undefined || destroyed.ok) return destroyed !== undefined;
    if (destroyed.failure.code === "unavailable") return false;
    if (channel === this.#channel)
      context.logger.log("warn", `the task ${request.taskId} could not be removed: ${destroyed.failure.message}`);
    return true;
  }

  /** Reports the task as lost, so that its allocation can end and be replaced. */
  async #giveUp(): Promise<void> {
    const { channel, trouble, context } = this.#host.plugin;
    this.#endAbsence();
    if (context.closed.aborted) return;
    const cause = channel ? `it has not taken the task over (${this.#putOff.reason || "it keeps ending"})` : trouble;
    const exit = this.#record.exit ?? this.#unseen(`${cause}; the task is killed when the plugin works again`);
    this.stop("SIGKILL", 0);
    await this.#clearAway();
    this.#report(exit);
  }

  #unseen(cause: string): Exit {
    const isReboot = this.#record.boot !== bootId();
    const unknownCause = isReboot ? "the machine was restarted" : `the plugin has lost the task: ${cause}`;
    return { code: -1, signal: 0, oomKilled: false, isReboot, unknownCause };
  }

  async #clearAway(): Promise<void> {
    if (this.#record.cgroup !== undefined) await removeCgroup(this.#record.cgroup);
    await this.#host.plugin.context.supervisor.discard(this.#runId);
  }

  #report(exit: Exit): void {
    const { watcher } = this;
    this.watcher = undefined;
    watcher?.exited(exit);
  }
}
