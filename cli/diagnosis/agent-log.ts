import type { Logger, LogLevel } from "#core/base";
import { type LogEntry, loggerOf, type LogWriter, reachesLevel } from "#cli/platform";

const RECENT_MAX = 1000;

/**
 * The log of an agent. It writes entries to its outputs, keeps the latest ones in memory, and passes entries of every
 * level to the monitors that follow it.
 */
export class AgentLog {
  readonly logger: Logger;
  /** The lowest level that is written and kept. */
  level: LogLevel;
  readonly #outputs: readonly LogWriter[];
  readonly #followers = new Set<LogWriter>();
  readonly #recent: LogEntry[] = [];

  constructor(level: LogLevel, outputs: readonly LogWriter[], nowMs: () => number) {
    this.level = level;
    this.#outputs = outputs;
    this.logger = loggerOf((entry) => this.#write(entry), nowMs);
  }

  get recent(): readonly LogEntry[] {
    return this.#recent;
  }

  get followerCount(): number {
    return this.#followers.size;
  }

  follow(follower: LogWriter): Disposable {
    this.#followers.add(follower);
    return { [Symbol.dispose]: () => void this.#followers.delete(follower) };
  }

  #write(entry: LogEntry): void {
    for (const follower of this.#followers) follower(entry);
    if (!reachesLevel(entry, this.level)) return;
    for (const output of this.#outputs) output(entry);
    if (this.#recent.push(entry) > RECENT_MAX) this.#recent.shift();
  }
}
