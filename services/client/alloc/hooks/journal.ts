import { existsSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { err, failureOf, type Logger, ok, type Result } from "#core/base";
import { readOrSetAside, writeChecked } from "#client/state";
import type { Additions } from "./contract.ts";

const VERSIONS = { current: 1, oldest: 1 };
const FOLDER = "hooks";
const SUFFIX = ".json";

export interface HookKey {
  readonly hook: string;
  /** The name of the task, or an empty string for a hook of the allocation. */
  readonly task: string;
}

export interface HookRecord extends HookKey {
  readonly state?: unknown;
  /** Set while the work of the hook is complete. `boot` identifies the boot of the machine in which it was done. */
  readonly done?: { readonly boot: string; readonly added: Additions } | undefined;
}

/**
 * Records what the hooks of one allocation have done, in the order in which they began. The journal is a file of its
 * own, so that the hooks can be undone even if the allocation's other state is lost. Most allocations need no such
 * file.
 */
export class HookJournal {
  readonly #path: string;
  #records: readonly HookRecord[];

  private constructor(path: string, records: readonly HookRecord[]) {
    this.#path = path;
    this.#records = records;
  }

  static folderIn(stateDirectory: string): string {
    return join(stateDirectory, FOLDER);
  }

  static pathOf(stateDirectory: string, allocId: string): string {
    return join(stateDirectory, FOLDER, allocId + SUFFIX);
  }

  static open(stateDirectory: string, allocId: string, logger: Logger): Result<HookJournal> {
    const path = HookJournal.pathOf(stateDirectory, allocId);
    const read = existsSync(path) ? readOrSetAside(path, VERSIONS, logger) : ok(undefined);
    return read.ok ? ok(new HookJournal(path, (read.value ?? []) as HookRecord[])) : read;
  }

  /** Lists the allocations that have a journal. */
  static allocIds(stateDirectory: string): string[] {
    const folder = HookJournal.folderIn(stateDirectory);
    const names = existsSync(folder) ? readdirSync(folder) : [];
    return names.filter((name) => name.endsWith(SUFFIX)).map((name) => name.slice(0, -SUFFIX.length));
  }

  get records(): readonly HookRecord[] {
    return this.#records;
  }

  find(key: HookKey): HookRecord | undefined {
    return this.#records.find(({ hook, task }) => hook === key.hook && task === key.task);
  }

  /** Changes a record. If the write to disk fails, the change is still kept in memory. */
  change(key: HookKey, changes: Partial<HookRecord>): Result<void> {
    const old = this.find(key);
    const record = { ...key, ...old, ...changes };
    this.#records = old ? this.#records.map((each) => (each === old ? record : each)) : [...this.#records, record];
    return this.#write();
  }

  remove(key: HookKey): Result<void> {
    const old = this.find(key);
    this.#records = this.#records.filter((each) => each !== old);
    return this.#write();
  }

  #write(): Result<void> {
    try {
      if (this.#records.length === 0) return ok(rmSync(this.#path, { force: true }));
      mkdirSync(dirname(this.#path), { recursive: true, mode: 0o700 });
      return writeChecked(this.#path, VERSIONS.current, this.#records);
    } catch (cause) {
      return err("io", `cannot write ${this.#path}: ${failureOf(cause).message}`);
    }
  }
}
