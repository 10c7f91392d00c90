import { orThrow, type Result } from "#core/base";
import type { RotatingLog } from "#client/log";
import type { LogMessage } from "./frames.ts";
import type { LogMark } from "./records.ts";

export interface MarkKeeper {
  save(mark: LogMark): Result<void>;
  /** Called if the daemon has discarded the output at the mark, and perhaps more. */
  missed(): void;
}

/**
 * Appends the output from one request for a container's log to the task's log, skipping the bytes that are already
 * there.
 *
 * Each message has a timestamp in seconds. Before the first output of a new second is written, that second and the
 * position in the task's log are saved as a mark. All bytes after the last mark therefore belong to its second, and
 * their number says how much of that second's output to skip. This holds no matter when an agent was killed.
 */
export class LogCopy {
  readonly #log: RotatingLog;
  readonly #keeper: MarkKeeper;
  #second: number;
  #skipBytes: number;
  #hasReachedMark = false;

  constructor(log: RotatingLog, mark: LogMark | undefined, keeper: MarkKeeper) {
    this.#log = log;
    this.#keeper = keeper;
    this.#second = mark?.second ?? 0;
    const { positionBytes } = log;
    this.#skipBytes = Math.max(0, positionBytes - (mark?.positionBytes ?? positionBytes));
  }

  /** Appends the messages. Throws if a write fails. A new `LogCopy` can then continue from the last mark. */
  append(messages: readonly LogMessage[]): void {
    const pieces: Buffer[] = [];
    for (const { second, bytes } of messages) {
      // Skip messages from before the mark. Once the mark is reached, an earlier time means that the clock was set
      // back.
      if (second < this.#second && !this.#hasReachedMark) continue;
      if (second > this.#second) {
        this.#write(pieces.splice(0));
        this.#begin(second);
      }
      this.#hasReachedMark = true;
      pieces.push(bytes.subarray(this.#skipBytes));
      this.#skipBytes = Math.max(0, this.#skipBytes - bytes.length);
    }
    this.#write(pieces);
  }

  #begin(second: number): void {
    orThrow(this.#keeper.save({ second, positionBytes: this.#log.positionBytes }));
    if (this.#skipBytes > 0) this.#keeper.missed();
    this.#second = second;
    this.#skipBytes = 0;
  }

  #write(pieces: readonly Buffer[]): void {
    const { error } = this.#log.write(Buffer.concat(pieces));
    if (error) throw error;
  }
}
