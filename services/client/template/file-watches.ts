import { join } from "node:path";
import type { Failure, Result, TimerHandle, Timers } from "#core/base";
import type { Answer } from "#core/template";
import { isWithin } from "#client/confined";
import type { TaskShare } from "./budget.ts";
import { FILE_BYTES_MAX, readInside, versionOf } from "./files.ts";
import type { Sandbox } from "./protocol.ts";
import { isNodeTrouble } from "./retries.ts";
import { absolutePath } from "./sandbox.ts";

const FILE_INTERVAL_MS = 2000;

interface FileWatch {
  stop(): void;
  refresh(): Promise<void>;
  condition(): { readonly problem: Failure | undefined };
}

/**
 * Watches the files that the templates of one task read. Their total size is limited to `FILE_BYTES_MAX`. A task can make
 * its paths slow to resolve, so it checks one file at a time, in the turns that all templates of the node share.
 */
export class FileWatches {
  readonly #sandbox: Sandbox;
  readonly #timers: Timers;
  readonly #share: TaskShare;
  readonly #lengths = new Map<string, number>();
  readonly #checks = new Set<() => void>();
  readonly #due = new Set<() => void>();
  #round: Promise<void> | undefined;
  #timer: TimerHandle | undefined;

  constructor(sandbox: Sandbox, timers: Timers, share: TaskShare) {
    this.#sandbox = sandbox;
    this.#timers = timers;
    this.#share = share;
  }

  watch(path: string, onAnswer: (answer: Answer) => void): FileWatch {
    let known: string | undefined;
    let problem: Failure | undefined;
    const check = (): void => {
      const version = versionOf(this.#sandbox, path);
      if (version === known) return;
      const content = this.#read(path);
      problem = !content.ok && isNodeTrouble(content.failure) ? content.failure : undefined;
      // A fault of the node says nothing about the file, so the last answer stands and the next check reads it again.
      known = problem ? undefined : version;
      if (!problem) onAnswer(this.#answer(path, content));
    };
    this.#checks.add(check);
    void this.#request(check);
    const stop = (): void => {
      this.#checks.delete(check);
      this.#due.delete(check);
      this.#lengths.delete(path);
      if (this.#checks.size > 0) return;
      this.#timer?.cancel();
      this.#timer = undefined;
    };
    return { stop, refresh: () => this.#request(check), condition: () => ({ problem }) };
  }

  #request(check: () => void): Promise<void> {
    this.#due.add(check);
    // The round begins later, because a source must not answer before `watch` has returned.
    return (this.#round ??= Promise.resolve().then(() => this.#checkDue()));
  }

  async #checkDue(): Promise<void> {
    for (const check of this.#due) await this.#share.inTurn(() => (this.#due.delete(check) ? check() : undefined));
    this.#round = undefined;
    if (this.#checks.size === 0) return;
    this.#timer ??= this.#timers.after(FILE_INTERVAL_MS, () => {
      this.#timer = undefined;
      for (const check of this.#checks) void this.#request(check);
    });
  }

  #read(path: string): Result<string> {
    const used = [...this.#lengths.values()].reduce((sum, length) => sum + length, 0);
    return readInside(this.#sandbox, path, FILE_BYTES_MAX - used + (this.#lengths.get(path) ?? 0));
  }

  #answer(path: string, content: Result<string>): Answer {
    this.#lengths.delete(path);
    if (!content.ok) return { kind: "error", message: content.failure.message };
    this.#lengths.set(path, content.value.length);
    const isSecret = isWithin(join(this.#sandbox.base, "secrets"), absolutePath(this.#sandbox, path));
    return { kind: "value", value: content.value, secrets: isSecret ? [content.value.trim()] : [] };
  }
}
