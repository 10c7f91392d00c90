import { readFileSync } from "node:fs";
import type Docker from "dockerode";
import { err, ok, type Result } from "#core/base";
import type { Exit } from "#core/runner";
import type { ExecRequest, ExecSession, RunWatcher, TaskAddress, TaskUsage } from "#client/driver/contract";
import { LogPace, RotatingLog } from "#client/log";
import {
  bootId,
  hasExited,
  identify,
  isSame,
  type ProcessIdentity,
  type ProcessSet,
  processStat,
  signalNumber,
} from "#client/process";
import { type Daemon, daemonFailure } from "./daemon.ts";
import { execIn, killAllInside } from "./exec.ts";
import { framedMessages, terminalMessages } from "./frames.ts";
import { hasLoggedOomKill } from "./kernel-log.ts";
import { LogCopy } from "./log-copy.ts";
import { OutsideStops } from "./outside-stops.ts";
import type { RunRecord } from "./records.ts";

const RETRY_MS = 1_000;
const CONFIRM_MS = 10_000;
const HEALTH_EVERY_MS = 5_000;
const HEALTH_OUTPUT_MAX = 200;
const EXIT_KILLED = 137;
const INTERRUPTED =
  "The container was stopped by its daemon or by `docker stop`, so its exit does not count as a success";

type Stream = "stdout" | "stderr";
type Inspected = Docker.ContainerInspectInfo;

export interface RunParts {
  readonly daemon: Daemon;
  readonly watcher: RunWatcher;
  readonly save: (record: RunRecord) => Result<void>;
  /** Whether the daemon's events are those of dockerd, which `OutsideStops` relies on. */
  readonly reportsStops: boolean;
}

/** Watches one container and copies its output, across any number of restarts of the daemon. */
export class ContainerRun {
  readonly #parts: RunParts;
  /** Aborts when nobody is interested in the container any more. */
  readonly #detached = new AbortController();
  /** Aborts together with `#detached`, and also when the container has exited. */
  readonly #following = new AbortController();
  readonly #stops: OutsideStops | undefined;
  #record: RunRecord;
  /** The main process of the container, if this agent can see it. Nothing else shows an exit while the daemon is away. */
  #process: ProcessIdentity | undefined;
  /** Whether the process that an earlier agent recorded is gone, and the daemon has not been heard since. */
  #isProcessGone = false;
  #owesKill = false;

  constructor(record: RunRecord, parts: RunParts) {
    this.#record = record;
    this.#parts = parts;
    const changed = (isStopped: boolean): void => void this.#save({ isStopped });
    if (parts.reportsStops)
      this.#stops = new OutsideStops(parts.daemon, record.containerId, record.isStopped === true, changed);
  }

  get address(): TaskAddress | undefined {
    const { ip, ports } = this.#record;
    return ip === undefined ? undefined : { ip, ports };
  }

  get processes(): ProcessSet | undefined {
    return this.#process && { kind: "container", first: this.#process };
  }

  /** Whether the container is known to have exited. This needs no answer from the daemon. */
  get hasExited(): boolean {
    if (this.#following.signal.aborted || this.#isProcessGone) return true;
    return this.#process !== undefined && hasExited(this.#process);
  }

  /**
   * Resolves after the container's exit has been reported. `seen` is the result of inspecting the container, or
   * undefined if the daemon did not answer.
   */
  async watch(seen: Inspected | undefined): Promise<void> {
    const { containerId, process: recorded } = this.#record;
    const pid = seen ? seen.State.Pid : recorded && isSame(recorded) ? recorded.pid : undefined;
    this.#process = pid === undefined ? undefined : mainProcessOf(containerId, pid);
    this.#isProcessGone = seen === undefined && recorded !== undefined && hasExited(recorded);
    if (seen?.State.Running)
      this.#save({ process: identify(seen.State.Pid), ip: ipOf(seen, this.#record.prefersIpv6) });
    if (seen === undefined || seen.State.Health?.Status) void this.#watchHealth();
    const streams: Stream[] = this.#record.logs.disabled ? [] : ["stdout", "stderr"];
    const copies = streams.map((stream) => this.#keepCopying(stream));
    void this.#stops?.follow(this.#following.signal);
    const exit = await this.#awaitExit();
    this.#following.abort();
    await Promise.all(copies);
    if (exit !== undefined && !this.#detached.signal.aborted) this.#parts.watcher.exited(exit);
  }

  detach(): void {
    this.#detached.abort();
    this.#following.abort();
  }

  /** Only a failed ping counts as an outage, because a container may be able to hold up the requests that concern it. */
  async confirm(): Promise<Result<void>> {
    const { daemon } = this.#parts;
    const pinged = await daemon.ping();
    if (!pinged.ok) return err("unavailable", pinged.failure.message);
    const seen = await daemon.inspect(this.#record.containerId, CONFIRM_MS);
    const hasEnded = seen.ok ? !isAlive(seen.value) : seen.failure.code === "not_found";
    return hasEnded ? err("not_found", "the container has ended") : ok(undefined);
  }

  async signal(signal: string): Promise<Result<void>> {
    if (signalNumber(signal) === undefined) return err("invalid", `failed to parse signal: unknown signal "${signal}"`);
    if (signal === "SIGKILL" && !this.#owesKill) this.#killRest().catch(() => undefined);
    // The runner sends SIGKILL only once, so remember it. If the daemon is down now, `#awaitExit` sends it again.
    this.#owesKill ||= signal === "SIGKILL";
    this.#stops?.countOwnSignals(1);
    const sent = await this.#parts.daemon.kill(this.#record.containerId, signal);
    if (sent.ok) return ok(undefined);
    this.#stops?.countOwnSignals(-1);
    return sent.failure.code === "conflict" ? err("not_found", "the container has ended") : sent;
  }

  /**
   * The daemon kills only the first process, and the others end with it. It cannot end, however, while it waits for the
   * lock of a pipe that one of them holds.
   */
  async #killRest(): Promise<void> {
    const { signal } = this.#following;
    while (!signal.aborted) {
      await this.#parts.daemon.pause(RETRY_MS, signal);
      // A process whose first thread has ended is still listed while another thread waits.
      const isLeft = this.#process !== undefined && processStat(this.#process.pid) !== undefined;
      if (isLeft && !signal.aborted) await killAllInside(this.#record.containerId);
    }
  }

  async usage(): Promise<Result<TaskUsage>> {
    const stats = await this.#parts.daemon.call("measure the container", (api) =>
      api.getContainer(this.#record.containerId).stats({ stream: false, "one-shot": true }),
    );
    return stats.ok ? ok(usageOf(stats.value)) : stats;
  }

  exec(request: ExecRequest, signal: AbortSignal): Promise<Result<ExecSession>> {
    return execIn(this.#parts.daemon, this.#record.containerId, request, signal);
  }

  #save(changes: Partial<RunRecord>): Result<void> {
    const changed = { ...this.#record, ...changes };
    const saved = this.#detached.signal.aborted ? err("cancelled", "the run is released") : this.#parts.save(changed);
    if (saved.ok) this.#record = changed;
    return saved;
  }

  async #awaitExit(): Promise<Exit | undefined> {
    const { daemon } = this.#parts;
    const { containerId, boot } = this.#record;
    const { signal } = this.#detached;
    if (boot !== bootId()) return { ...unknownExit("the machine was restarted"), isReboot: true };
    while (!signal.aborted) {
      if (this.#owesKill) await daemon.kill(containerId, "SIGKILL");
      if (!this.#isProcessGone) await this.#waitForChange();
      if (signal.aborted) break;
      const seen = await daemon.inspect(containerId);
      if (seen.ok && !isAlive(seen.value)) return this.#markIfInterrupted(await exitOf(seen.value, this.#owesKill));
      if (!seen.ok && seen.failure.code === "not_found") return unknownExit("somebody has removed the container");
      if (seen.ok) this.#process = mainProcessOf(containerId, seen.value.State.Pid) ?? this.#process;
      // In another pid namespace, the recorded process may have been an unrelated one.
      if (seen.ok) this.#isProcessGone = false;
      await daemon.pause(RETRY_MS, signal);
    }
    return undefined;
  }

  /** The result of the wait is ignored, because an inspection afterwards shows what has happened. */
  async #waitForChange(): Promise<void> {
    const path = `/containers/${this.#record.containerId}/wait`;
    const waiting = this.#parts.daemon.stream("POST", path, {}, this.#detached.signal);
    await waiting.then((answer) => answer.toArray()).catch(() => undefined);
  }

  async #markIfInterrupted(exit: Exit): Promise<Exit> {
    const { signal } = this.#detached;
    if (exit.code !== 0 || !(await this.#stops?.wasStopped(signal)) || signal.aborted) return exit;
    this.#parts.watcher.noticed(INTERRUPTED);
    return { ...exit, isInterrupted: true };
  }

  /**
   * Copies a stream to the task's log. The daemon may close a followed log before its last bytes, so the log is read
   * once more after the container has exited.
   */
  async #keepCopying(stream: Stream): Promise<void> {
    const { daemon, watcher } = this.#parts;
    const { signal } = this.#following;
    const pace = new LogPace();
    while (!signal.aborted) {
      await this.#copy(stream, pace, true, signal);
      await pace.pause();
      await daemon.pause(RETRY_MS, signal);
    }
    if (this.#detached.signal.aborted) return;
    const copied = await this.#copy(stream, pace, false, this.#detached.signal);
    if (!copied.ok && !this.#detached.signal.aborted) watcher.noticed(copied.failure.message);
  }

  async #copy(stream: Stream, pace: LogPace, follow: boolean, signal: AbortSignal): Promise<Result<void>> {
    const { daemon, watcher } = this.#parts;
    const { containerId, logs, hasTerminal, [stream]: mark } = this.#record;
    const log = pace.charge(() => new RotatingLog({ ...logs, prefix: `${logs.prefix}.${stream}` }, pace));
    try {
      pace.charge(() => log.open());
      const copy = new LogCopy(log, mark, {
        save: (next) => this.#save({ [stream]: next }),
        missed: () =>
          watcher.noticed(`The daemon may have discarded a part of ${stream} before the agent could read it`),
      });
      const query = { [stream]: true, follow, timestamps: true, ...(mark && { since: mark.second - 1 }) };
      const answer = await daemon.stream("GET", `/containers/${containerId}/logs`, query, signal);
      for await (const messages of (hasTerminal ? terminalMessages : framedMessages)(answer)) {
        pace.charge(() => copy.append(messages));
        await pace.pause();
      }
      return ok(undefined);
    } catch (cause) {
      return daemonFailure(`copy the end of ${stream}`, cause);
    } finally {
      pace.charge(() => log.close());
    }
  }

  /** Reports the results of the image's HEALTHCHECK whenever they change. */
  async #watchHealth(): Promise<void> {
    const { daemon, watcher } = this.#parts;
    const { signal } = this.#following;
    for (let last = "starting"; !signal.aborted; await daemon.pause(HEALTH_EVERY_MS, signal)) {
      const seen = await daemon.inspect(this.#record.containerId);
      if (!seen.ok) continue;
      const { Health: health, Running: isRunning } = seen.value.State;
      if (!isRunning || !health?.Status) return;
      const output = health.Log?.at(-1)?.Output.trim().slice(0, HEALTH_OUTPUT_MAX);
      if (health.Status !== last) watcher.noticed(`The container is ${health.Status}${output ? `: ${output}` : ""}`);
      last = health.Status;
    }
  }
}

export function isAlive({ State: state }: Inspected): boolean {
  return state.Running || state.Paused;
}

/**
 * The daemon may run on another machine or in another pid namespace, where its pids mean other processes. A process
 * therefore counts only if its control group names the container.
 */
function mainProcessOf(id: string, pid: number): ProcessIdentity | undefined {
  try {
    return readFileSync(`/proc/${pid}/cgroup`, "utf8").includes(id) ? identify(pid) : undefined;
  } catch {
    return undefined;
  }
}

async function exitOf({ Id: id, State: state }: Inspected, wasKilledByAgent: boolean): Promise<Exit> {
  const code = state.ExitCode;
  if (state.OOMKilled) return { code, signal: 0, oomKilled: code !== 0 };
  return { code, signal: 0, oomKilled: code === EXIT_KILLED && !wasKilledByAgent && (await hasLoggedOomKill(id)) };
}

function unknownExit(unknownCause: string): Exit {
  return { code: -1, signal: 0, oomKilled: false, unknownCause };
}

function ipOf({ NetworkSettings: settings }: Inspected, prefersIpv6: boolean): string | undefined {
  const networks = Object.values(settings.Networks ?? {});
  return networks.map((network) => (prefersIpv6 && network.GlobalIPv6Address) || network.IPAddress).find(Boolean);
}

/**
 * Converts the daemon's statistics. Resident memory is called `rss` under cgroups v1 and `anon` under v2. Podman
 * reports only the total.
 */
function usageOf({ memory_stats: memory, cpu_stats: cpu }: Partial<Docker.ContainerStats>): TaskUsage {
  const details = memory?.stats as { readonly rss?: number; readonly anon?: number } | undefined;
  return {
    rssBytes: details?.rss || details?.anon || (memory?.usage ?? 0),
    userSeconds: (cpu?.cpu_usage.usage_in_usermode ?? 0) / 1e9,
    systemSeconds: (cpu?.cpu_usage.usage_in_kernelmode ?? 0) / 1e9,
  };
}
