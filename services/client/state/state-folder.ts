import { existsSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { failureOf, type Logger, storageHint, type TimerHandle, type Timers } from "#core/base";
import { writeChecked } from "./checked-file.ts";

const RETRY_MS = 3_000;

interface FolderPorts {
  readonly timers: Timers;
  readonly logger: Logger;
}

/**
 * A private folder of state files, for callers that must keep working when the disk is full. A change that fails is
 * logged once, and is retried until it succeeds or a newer one replaces it.
 */
export class StateFolder {
  readonly #path: string;
  readonly #version: number;
  readonly #ports: FolderPorts;
  /** The newest content of each file that is out of date. It is undefined if the file must be removed. */
  readonly #unsaved = new Map<string, object | undefined>();
  #timer: TimerHandle | undefined;
  #isClosed = false;

  constructor(path: string, version: number, ports: FolderPorts) {
    this.#path = path;
    this.#version = version;
    this.#ports = ports;
  }

  /** Lists the files. Temporary files that a killed agent left behind are removed, because they may contain secrets. */
  open(): string[] {
    const names = existsSync(this.#path) ? readdirSync(this.#path) : [];
    for (const name of names) if (name.endsWith(".new")) this.remove(name);
    return names.filter((name) => !name.endsWith(".new"));
  }

  pathOf(name: string): string {
    return join(this.#path, name);
  }

  write(name: string, body: object): void {
    this.#save(name, body);
  }

  remove(name: string): void {
    this.#save(name, undefined);
  }

  /** Retries all failed changes one last time. */
  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#retry();
  }

  #retry(): void {
    this.#timer = undefined;
    for (const [name, body] of this.#unsaved) this.#save(name, body);
  }

  #save(name: string, body: object | undefined): void {
    const problem = this.#attempt(this.pathOf(name), body);
    if (problem === undefined) return void this.#unsaved.delete(name);
    const hint = `${storageHint(problem)}; the agent keeps trying, but if it restarts first, tasks will get new tokens and secrets`;
    if (!this.#unsaved.has(name)) this.#ports.logger.log("warn", problem, { hint });
    this.#unsaved.set(name, body);
    if (!this.#isClosed) this.#timer ??= this.#ports.timers.after(RETRY_MS, () => this.#retry());
  }

  /** Returns the reason if the change has failed. */
  #attempt(path: string, body: object | undefined): string | undefined {
    try {
      if (!body) {
        rmSync(path, { force: true });
        return undefined;
      }
      mkdirSync(this.#path, { recursive: true, mode: 0o700 });
      const written = writeChecked(path, this.#version, body);
      return written.ok ? undefined : written.failure.message;
    } catch (thrown) {
      return `cannot ${body ? "write" : "remove"} ${path}: ${failureOf(thrown).message}`;
    }
  }
}
