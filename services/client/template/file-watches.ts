import { join } from "node:path";
import type { Timers } from "#core/base";
import type { Answer } from "#core/template";
import { isWithin } from "#client/confined";
import { FILE_BYTES_MAX, readInside, versionOf } from "./files.ts";
import type { Sandbox } from "./protocol.ts";
import { absolutePath } from "./sandbox.ts";

const FILE_INTERVAL_MS = 2000;

/** Watches the files that the templates of one task read. Their total size is limited to `FILE_BYTES_MAX`. */
export class FileWatches {
  readonly #sandbox: Sandbox;
  readonly #timers: Timers;
  readonly #lengths = new Map<string, number>();

  constructor(sandbox: Sandbox, timers: Timers) {
    this.#sandbox = sandbox;
    this.#timers = timers;
  }

  watch(path: string, onAnswer: (answer: Answer) => void): { stop(): void; refresh(): void } {
    let known: string | undefined;
    const look = (): void => {
      timer.cancel();
      timer = this.#timers.after(FILE_INTERVAL_MS, look);
      const version = versionOf(this.#sandbox, path);
      if (version !== known) onAnswer(this.#read(path));
      known = version;
    };
    let timer = this.#timers.after(0, look);
    const stop = (): void => {
      timer.cancel();
      this.#lengths.delete(path);
    };
    return { stop, refresh: look };
  }

  #read(path: string): Answer {
    this.#lengths.delete(path);
    const used = [...this.#lengths.values()].reduce((sum, length) => sum + length, 0);
    const content = readInside(this.#sandbox, path, FILE_BYTES_MAX - used);
    if (!content.ok) return { kind: "error", message: content.failure.message };
    this.#lengths.set(path, content.value.length);
    const isSecret = isWithin(join(this.#sandbox.base, "secrets"), absolutePath(this.#sandbox, path));
    return { kind: "value", value: content.value, secrets: isSecret ? [content.value.trim()] : [] };
  }
}
