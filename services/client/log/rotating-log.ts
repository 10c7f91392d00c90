import { closeSync, constants, fstatSync, openSync, writeSync } from "node:fs";
import { platform } from "node:os";
import { join } from "node:path";
import { assert, failureOf, meansOutOfFiles } from "#core/base";
import { closeFile, removeFile } from "#client/confined";
import { logFileName, logIndexes } from "./log-files.ts";
import { LogPace } from "./log-pace.ts";
import { openRegular } from "./open-regular.ts";
import { marksFileName, TimeMarker } from "./time-marks.ts";

export interface RotationRules {
  readonly directory: string;
  /** The beginning of the file names, such as `TASK.stdout` for `TASK.stdout.0`, `TASK.stdout.1`, and so on. */
  readonly prefix: string;
  readonly maxFiles: number;
  readonly maxFileSizeBytes: number;
}

/** Tasks can write to the parent of the log folder, so a symbolic link in the place of that folder is not followed. */
const FOLDER_FLAGS = constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW;
/**
 * The maximum number of rotations in one write, besides those that its size calls for. Without it, a task could stall
 * the writer by creating thousands of full or almost full files under the next names of its log.
 */
const ROTATIONS_AT_ONCE_MAX = 2;
const ALREADY_FULL = "the next log files are already full; do not create them in the task";
/** The maximum number of surplus files that one rotation removes. */
const SURPLUS_AT_ONCE_MAX = 32;

/**
 * Writes bytes to the file at `offset`, at most `room` of them, and returns how many. Errors of the file system are
 * thrown.
 */
export type Put = (file: number, offset: number, room: number) => number;

/** The number of bytes that were written. If the file system refused the rest, `error` says why. */
export interface Appended {
  readonly written: number;
  readonly error?: Error;
}

/**
 * Appends to the newest file, and begins the next one when it is full. All writes are synchronous, so no output waits
 * in a buffer that would be lost if this process died. The position is passed explicitly, because splice(2) does not
 * accept files that were opened with O_APPEND. The size of the file is read each time, because a task may truncate its
 * own log.
 */
export class RotatingLog {
  readonly #rules: RotationRules;
  readonly #pace: LogPace;
  /** The files that are overdue for removal, for example because the number of files has been lowered. */
  readonly #surplus: number[];
  #index: number;
  #descriptor: number | undefined;
  #folder: number | undefined;
  #marker: TimeMarker | undefined;

  /** `pace` is charged for the work that the log does between calls. Callers charge the calls themselves. */
  constructor(rules: RotationRules, pace = new LogPace()) {
    assert(rules.maxFiles >= 1 && rules.maxFileSizeBytes >= 1, "a log has at least one file of one byte");
    this.#rules = rules;
    this.#pace = pace;
    const indexes = logIndexes(rules.directory, rules.prefix);
    this.#index = indexes.at(-1) ?? 0;
    this.#surplus = indexes.filter((index) => index <= this.#index - rules.maxFiles);
  }

  /** Creates the current file, so that readers find one before the first byte. Errors of the file system are thrown. */
  open(): void {
    if (this.#descriptor !== undefined) return;
    this.#folder ??= openSync(this.#rules.directory, FOLDER_FLAGS);
    this.#descriptor = openRegular(this.#path(this.#index));
    this.#marker = new TimeMarker(this.#path(this.#index, marksFileName), this.#pace);
  }

  /** The number of bytes in the log, including files that have been removed. Errors of the file system are thrown. */
  get positionBytes(): number {
    this.open();
    return this.#index * this.#rules.maxFileSizeBytes + fstatSync(this.#descriptor as number).size;
  }

  /** Lets `put` write to the current file. */
  append(put: Put): Appended {
    try {
      const offset = this.#end();
      this.#marker?.mark(offset, Date.now());
      return { written: put(this.#descriptor as number, offset, this.#rules.maxFileSizeBytes - offset) };
    } catch (error) {
      return { written: 0, error: error as Error };
    }
  }

  write(bytes: Uint8Array): Appended {
    let written = 0;
    const lastIndex = this.#index + Math.ceil(bytes.length / this.#rules.maxFileSizeBytes) + ROTATIONS_AT_ONCE_MAX;
    while (written < bytes.length) {
      if (this.#index > lastIndex) return { written, error: new Error(ALREADY_FULL) };
      const left = bytes.length - written;
      const { written: count, error } = this.append((file, offset, room) =>
        writeSync(file, bytes, written, Math.min(room, left), offset),
      );
      if (error) return { written, error };
      written += count;
    }
    return { written };
  }

  close(): void {
    this.#closeFile();
    if (this.#folder !== undefined) closeSync(this.#folder);
    this.#folder = undefined;
  }

  /** Returns the position for the next byte. Begins a new file if the current one is full or was deleted. */
  #end(): number {
    for (let rotations = 0; ; rotations++) {
      this.open();
      const { size, nlink } = fstatSync(this.#descriptor as number);
      if (size < this.#rules.maxFileSizeBytes && nlink > 0) return size;
      if (rotations === ROTATIONS_AT_ONCE_MAX) throw new Error(ALREADY_FULL);
      this.#rotate();
    }
  }

  #rotate(): void {
    this.#closeFile();
    this.#index++;
    this.#removeOld();
  }

  /** Removes files by name and never lists the folder, because the task decides how many files are in there. */
  #removeOld(): void {
    const expired = this.#index - this.#rules.maxFiles;
    if (expired < 0) return;
    for (const index of [...this.#surplus.splice(0, SURPLUS_AT_ONCE_MAX), expired])
      for (const nameOf of [logFileName, marksFileName]) {
        try {
          removeFile(this.#path(index, nameOf), this.#pace);
        } catch (error) {
          // The task may have removed the file or put a folder in its place. Neither must stop the output.
          if (nameOf === logFileName && meansOutOfFiles(failureOf(error).message)) this.#surplus.push(index);
        }
      }
  }

  #closeFile(): void {
    this.#marker?.close();
    if (this.#descriptor !== undefined) closeFile(this.#descriptor, this.#pace);
    this.#descriptor = undefined;
  }

  /**
   * Returns the path of a log file. On Linux, it goes through the folder that was opened, whatever is at the folder's
   * path now.
   */
  #path(index: number, nameOf = logFileName): string {
    const folder = platform() === "linux" ? `/proc/self/fd/${this.#folder}` : this.#rules.directory;
    return join(folder, nameOf(this.#rules.prefix, index));
  }
}
