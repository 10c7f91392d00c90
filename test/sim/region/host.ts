import type { Clock, LogFields, Logger, LogLevel, Prng, TimerHandle, Timers } from "#core/base";
import { SliceQueue } from "#server/worker";
import { Violation } from "../raft/ledger.ts";
import type { Condition } from "./scenario.ts";
import type { World } from "./world.ts";

const EPOCH_MS = Date.UTC(2030, 0, 1);
/**
 * The length of a stall, a small jump of the monotonic clock. It exceeds a server's time slice, so it interrupts the
 * work in progress.
 */
const STALL_MS = 4;
/**
 * A leader must detect a pause that is longer than this, and must not count it against its nodes. The heartbeat grace
 * period covers shorter pauses.
 */
const LONG_PAUSE_MS = 1500;

/** A machine with its own clocks. It runs one agent at a time. */
export class Host {
  readonly world: World;
  readonly name: string;
  readonly ip: string;
  readonly random: Prng;
  readonly clockRate: number;
  readonly stallRate: number;
  wallOffsetMs = 0;
  /** A machine without power does not even refuse connections. */
  hasPower = true;
  agent: Agent | undefined;

  /** A machine that replaces another at the same address has a higher `life`, so it draws different random ids. */
  constructor(world: World, name: string, ip: string, conditions: readonly Condition[], life = 1) {
    this.world = world;
    this.name = name;
    this.ip = ip;
    this.random = world.randomOf(ip.repeat(life));
    const rate = 0.7 + 0.8 * this.random.fraction();
    this.clockRate = conditions.includes("clock-rates") ? rate : 1;
    this.stallRate = conditions.includes("stalls") ? 0.05 : 0;
  }

  startAgent(): Agent {
    this.hasPower = true;
    return (this.agent = new Agent(this));
  }
}

interface AgentPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly random: Prng;
  readonly afterInput: (run: () => void) => void;
  readonly endOfTurn: (run: () => void) => void;
}

/** One process of an agent. Its events wait while it is paused, and are dropped after it has exited. */
export class Agent implements Clock, Timers, Logger {
  readonly host: Host;
  /** The total length of all pauses, on the agent's own clock. */
  pausedMs = 0;
  longPausesMs = 0;
  openTimers = 0;
  readonly #world: World;
  readonly #endOfTurn = (run: () => void): void => this.later(0.05 + this.host.random.fraction() / 2, run);
  readonly #slices = new SliceQueue(this.#endOfTurn);
  #resumesAtMs = 0;
  #stalledUntilMs = 0;

  constructor(host: Host) {
    this.host = host;
    this.#world = host.world;
  }

  get ports(): AgentPorts {
    return {
      clock: this,
      timers: this,
      logger: this,
      random: this.host.random,
      afterInput: this.#slices.add,
      endOfTurn: this.#endOfTurn,
    };
  }

  get isAlive(): boolean {
    return this.host.agent === this;
  }

  get isPaused(): boolean {
    return this.#resumesAtMs > this.#world.nowMs;
  }

  /** Reads the monotonic clock without causing a stall. */
  get uptimeMs(): number {
    return Math.max(this.#stalledUntilMs, this.#world.nowMs * this.host.clockRate);
  }

  monotonicMs(): number {
    const { stallRate, random } = this.host;
    if (stallRate > 0 && random.fraction() < stallRate) this.#stalledUntilMs = this.uptimeMs + STALL_MS;
    return this.uptimeMs;
  }

  nowMs(): number {
    return Math.floor(EPOCH_MS + this.host.wallOffsetMs + this.#world.nowMs);
  }

  /**
   * Starts a timer. As in Node, the minimum delay is a millisecond, and some timers fire a fraction of a millisecond
   * too early.
   */
  after(delayMs: number, run: () => void): TimerHandle {
    const dueMs = this.uptimeMs + Math.max(1, delayMs) + this.host.random.fraction() - 0.1;
    let isOpen = true;
    const cancel = (): void => {
      if (isOpen) this.openTimers--;
      isOpen = false;
    };
    this.openTimers++;
    this.later(dueMs / this.host.clockRate - this.#world.nowMs, () => {
      if (!isOpen) return;
      cancel();
      run();
    });
    return { cancel };
  }

  /** Delivers input from the disk or the network after `delayMs` on the world's clock. */
  later(delayMs: number, run: () => void): void {
    this.#world.after(delayMs, () => this.deliver(run));
  }

  deliver(run: () => void): void {
    if (!this.isAlive) return;
    if (this.isPaused) this.#world.at(this.#resumesAtMs, () => this.deliver(run));
    else run();
  }

  pause(durationMs: number): boolean {
    if (this.isPaused) return false;
    this.#resumesAtMs = this.#world.nowMs + durationMs;
    const ownMs = durationMs * this.host.clockRate;
    this.pausedMs += ownMs;
    if (ownMs > LONG_PAUSE_MS) this.longPausesMs += ownMs;
    return true;
  }

  log(level: LogLevel, message: string, fields?: LogFields): void {
    const details = (): string => (fields ? JSON.stringify(fields) : "");
    this.#world.note(this.host.name, `${level}: ${message}`, details);
    // A logged error fails the run, because servers catch some exceptions and only log them. Errors about snapshots are
    // expected, because faults damage the files.
    if (level === "error" && !message.includes("snapshot")) throw new Violation("no errors", `${message} ${details()}`);
  }

  child(): Logger {
    return this;
  }
}
