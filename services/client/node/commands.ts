import { join } from "node:path";
import { type Clock, err, ok, type Result, type Timers } from "#core/base";
import { type AllocResourceUsage, CheckResult, type HostStats, type TemplateStatus } from "#core/model";
import type { AllocCounters, CommandRequest, NodeAnswer } from "#core/rpc";
import { pauseOverrides } from "#core/runner";
import { encodeJson, jsonText } from "#core/wire";
import type { AllocRunner } from "#client/alloc";
import type { NodeDevices } from "#client/device";
import { AllocFiles } from "#client/files";
import { sleep } from "#client/waiting";
import type { Allocations } from "./allocations.ts";
import type { GarbageCollector } from "./garbage.ts";
import { HostSampler } from "./host-stats.ts";
import type { TaskCommands } from "./task-commands.ts";
import { readCounters, UsageSampler } from "./usage.ts";

/** The interval over which CPU usage is measured. */
const MEASURE_MS = 200;
/** A request for counters serves many jobs, so a driver that hangs must not make the servers give up on all of them. */
const COUNTERS_WAIT_MS = 5000;

export interface CommandsOptions {
  readonly allocations: Allocations;
  readonly garbage: GarbageCollector;
  readonly devices: NodeDevices;
  readonly allocDirectory: string;
  /** The speed of one core, as the scheduler counts it. */
  readonly coreMhz: number;
  readonly taskCommands: TaskCommands;
  readonly clock: Clock;
  readonly timers: Timers;
}

/**
 * Answers the requests of the API that concern a node, independently of how they arrive. The error texts are those of
 * Nomad.
 */
export class ClientCommands {
  readonly #options: CommandsOptions;

  constructor(options: CommandsOptions) {
    this.#options = options;
  }

  files(allocId: string): Result<AllocFiles> {
    const runner = this.#runner(allocId);
    return runner.ok ? ok(new AllocFiles(join(this.#options.allocDirectory, allocId))) : runner;
  }

  async exec(request: CommandRequest, signal: AbortSignal): Promise<Result<NodeAnswer>> {
    const runner = this.#runner(request.allocId);
    return runner.ok ? this.#options.taskCommands.start(runner.value, request, signal) : runner;
  }

  /** Restarts one task, or all running tasks if `task` is empty. */
  restart(allocId: string, task: string, allTasks: boolean): Result<void> {
    const runner = this.#runner(allocId);
    if (!runner.ok) return runner;
    if (task !== "" && allTasks) return err("invalid", "task name cannot be set when restarting all tasks");
    if (runner.value.isDone || runner.value.isStopping)
      return err("invalid", "restart of an alloc that should not run");
    if (allTasks) {
      // An allocation that waits for its predecessor has nothing to restart, and must not begin early.
      if (runner.value.hasBegun) runner.value.restartAll();
      return ok(undefined);
    }
    if (task === "") {
      for (const live of runner.value.liveTasks()) runner.value.restart(live.task);
      return ok(undefined);
    }
    if (!runner.value.hasTask(task)) return err("invalid", `Could not find task runner for task: ${task}`);
    if (!runner.value.liveTasks().some((live) => live.task === task)) return err("invalid", "Task not running");
    runner.value.restart(task);
    return ok(undefined);
  }

  /** Returns the state of a task's schedule, after overriding it unless `wanted` is null. */
  pause(allocId: string, task: string, wanted: string | null): Result<string> {
    const override = wanted === null ? undefined : pauseOverrides.get(wanted);
    if (wanted !== null && override === undefined)
      return err("bad_request", 'the state must be "pause", "run" or "scheduled"', { field: "ScheduleState" });
    const runner = this.#runner(allocId);
    return runner.ok ? runner.value.pause(task, override) : runner;
  }

  /** Sends a signal to one task, or to all running tasks if `task` is empty. */
  async signal(allocId: string, task: string, signal: string): Promise<Result<void>> {
    const runner = this.#runner(allocId);
    if (!runner.ok) return runner.failure.code === "not_found" ? err("invalid", "Task not running") : runner;
    if (task !== "" && !runner.value.hasTask(task)) return err("invalid", "Task not found");
    const names = task === "" ? runner.value.liveTasks().map((live) => live.task) : [task];
    for (const name of names) {
      const sent = await runner.value.signal(name, signal);
      if (!sent.ok) return sent;
    }
    return ok(undefined);
  }

  /** Removes a finished allocation. */
  async collect(allocId: string): Promise<Result<void>> {
    const isRemoved = await this.#options.allocations.destroy(allocId);
    return isRemoved
      ? ok(undefined)
      : err("invalid", "No such allocation on client, or allocation not eligible for GC");
  }

  async collectAll(): Promise<number> {
    return this.#options.garbage.collectAll();
  }

  /**
   * Returns the results of an allocation's service checks as JSON. As in Nomad's API, this is null if there are none.
   */
  checks(allocId: string): Result<string> {
    const runner = this.#runner(allocId);
    if (!runner.ok) return runner;
    const results = Object.entries(runner.value.checks);
    const members = results.map(([id, result]) => `${jsonText(id)}:${encodeJson(CheckResult, result)}`);
    return ok(members.length === 0 ? "null" : `{${members.join(",")}}`);
  }

  /** Returns the state of an allocation's proxies as JSON. */
  async proxies(allocId: string): Promise<Result<string>> {
    const runner = this.#runner(allocId);
    return runner.ok ? ok(JSON.stringify(await runner.value.proxies.reports())) : runner;
  }

  /** Returns the status of the templates of one task, or of all tasks if `task` is empty. */
  async templates(allocId: string, task: string, rendersFirst: boolean): Promise<Result<TemplateStatus[]>> {
    const runner = this.#runner(allocId);
    if (!runner.ok) return runner;
    if (task !== "" && !runner.value.hasTask(task)) return err("not_found", `the allocation has no task "${task}"`);
    const chosen = runner.value.templates.filter(({ name }) => task === "" || name === task);
    const statuses = chosen.flatMap(
      ({ name, templates }) => (rendersFirst ? templates?.renderNow(name) : templates?.statusInTurn(name)) ?? [],
    );
    return ok((await Promise.all(statuses)).flat());
  }

  async usage(allocId: string, task = ""): Promise<Result<AllocResourceUsage>> {
    const runner = this.#runner(allocId);
    if (!runner.ok) return runner;
    const sampler = new UsageSampler(this.#options.coreMhz);
    await sampler.usage(runner.value, task, this.#options.clock.nowMs());
    await this.#measuringTime();
    const usage = await sampler.usage(runner.value, task, this.#options.clock.nowMs());
    return ok(this.#options.devices.withStats(usage, runner.value.allocation));
  }

  /** Reads the counters of allocations for the autoscaler, and leaves out those that cannot be measured. */
  async usageCounters(allocIds: readonly string[]): Promise<AllocCounters[]> {
    const { allocations, clock, coreMhz, timers } = this.#options;
    const ended = new AbortController();
    const late = sleep(timers, COUNTERS_WAIT_MS, ended.signal).then(() => undefined);
    const all = allocIds.map(async (allocId) => {
      const runner = allocations.get(allocId);
      const counters = runner && (await Promise.race([readCounters(runner), late]));
      return counters ? [{ ...counters, allocId, coreMhz, atMs: clock.monotonicMs() }] : [];
    });
    return (await Promise.all(all).finally(() => ended.abort())).flat();
  }

  async hostStats(): Promise<HostStats> {
    const sampler = new HostSampler(this.#options.allocDirectory, this.#options.coreMhz);
    await this.#measuringTime();
    return { ...sampler.sample(this.#options.clock.nowMs()), deviceStats: this.#options.devices.stats };
  }

  #measuringTime(): Promise<void> {
    return sleep(this.#options.timers, MEASURE_MS);
  }

  #runner(allocId: string): Result<AllocRunner> {
    const runner = this.#options.allocations.get(allocId);
    return runner ? ok(runner) : err("not_found", `Unknown allocation "${allocId}"`);
  }
}
