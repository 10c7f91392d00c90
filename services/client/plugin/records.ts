import { existsSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { err, failureOf, orThrow, type Result } from "#core/base";
import { readChecked, writeChecked } from "#client/state";

const VERSIONS = { current: 1, oldest: 1 };
const SUFFIX = ".json";

/** A private folder with one state file for each id. */
export class Records<T> {
  readonly #folder: string;

  constructor(...path: readonly string[]) {
    this.#folder = join(...path);
  }

  all(): Map<string, T> {
    const names = existsSync(this.#folder) ? readdirSync(this.#folder).filter((name) => name.endsWith(SUFFIX)) : [];
    const entries = names.map((name) => name.slice(0, -SUFFIX.length)).map((id) => [id, this.read(id)] as const);
    return new Map(entries.filter((entry): entry is readonly [string, T] => entry[1] !== undefined));
  }

  /**
   * Reads a record. A damaged file counts as missing, because only a power failure damages a file, and no process
   * survives that. Other failures are thrown, because the task of an unread record would be started twice.
   */
  read(id: string): T | undefined {
    const read = readChecked(this.#path(id), VERSIONS);
    return !read.ok && read.failure.code === "corrupt" ? undefined : (orThrow(read)?.body as T | undefined);
  }

  write(id: string, body: T): Result<void> {
    try {
      mkdirSync(this.#folder, { recursive: true, mode: 0o700 });
    } catch (thrown) {
      return err("io", `cannot create ${this.#folder}: ${failureOf(thrown).message}`);
    }
    return writeChecked(this.#path(id), VERSIONS.current, body);
  }

  remove(id: string): void {
    try {
      rmSync(this.#path(id), { force: true });
    } catch {
      // The disk may be read-only. The next agent finds the record, and tries again.
    }
  }

  #path(id: string): string {
    return join(this.#folder, id + SUFFIX);
  }
}
