import { closeSync, fstatSync, mkdirSync, openSync, readdirSync, renameSync, rmSync, writeSync } from "node:fs";
import { join, parse, resolve } from "node:path";
import { err, failureOf, ok, product, type Result } from "#core/base";
import type { AgentSettings } from "#core/config";

const ROTATE_MS = 24 * 3_600_000;

/**
 * The file that `log_file` names. It is rotated as in Nomad: `agent.log` becomes `agent-TIME.log` when it is too large or
 * too old.
 */
export class LogFile {
  readonly path: string;
  readonly #settings: AgentSettings;
  readonly #nowMs: () => number;
  #current: { readonly descriptor: number; readonly openedAtMs: number } | undefined;

  /** Opens the file, so that a wrong path is reported at the start. Returns undefined if `log_file` is not set. */
  static open(settings: AgentSettings, nowMs: () => number): Result<LogFile | undefined> {
    const { log_file: path } = settings;
    if (!path) return ok(undefined);
    const file = new LogFile(resolve(path, path.endsWith("/") ? `${product.name}.log` : ""), settings, nowMs);
    try {
      mkdirSync(parse(file.path).dir, { recursive: true });
      file.#open();
      return ok(file);
    } catch (error) {
      return err("io", `log_file ${path}: ${failureOf(error).message}`, {
        field: "log_file",
        hint: "name a file that the agent may write, or a folder with a slash at its end",
      });
    }
  }

  private constructor(path: string, settings: AgentSettings, nowMs: () => number) {
    this.path = path;
    this.#settings = settings;
    this.#nowMs = nowMs;
  }

  write(line: string): void {
    try {
      const { log_rotate_bytes: bytesMax, log_rotate_duration: ageMaxMs } = this.#settings;
      const { descriptor, openedAtMs } = this.#open();
      const isOld = this.#nowMs() - openedAtMs >= (ageMaxMs || ROTATE_MS);
      if (isOld || fstatSync(descriptor).size >= (bytesMax || Infinity)) this.#rotate(descriptor);
      writeSync(this.#open().descriptor, line);
    } catch {
      // A full disk must not stop the agent, and the line is on the standard output too.
    }
  }

  #open(): { readonly descriptor: number; readonly openedAtMs: number } {
    return (this.#current ??= { descriptor: openSync(this.path, "a", 0o640), openedAtMs: this.#nowMs() });
  }

  #rotate(descriptor: number): void {
    const { dir, name, ext } = parse(this.path);
    const stampOf = (file: string): number => Number(file.slice(name.length + 1, file.length - ext.length));
    const stamps = readdirSync(dir).flatMap((file) =>
      file === `${name}-${stampOf(file)}${ext}` ? [stampOf(file)] : [],
    );
    const pathOf = (stamp: number): string => join(dir, `${name}-${stamp}${ext}`);
    const older = stamps.filter(Number.isSafeInteger).toSorted((left, right) => right - left);
    const stamp = Math.max(this.#nowMs(), (older[0] ?? 0) + 1);
    this.#current = undefined;
    closeSync(descriptor);
    renameSync(this.path, pathOf(stamp));
    const kept = this.#settings.log_rotate_max_files || Infinity;
    for (const old of [stamp, ...older].slice(Math.max(0, kept))) rmSync(pathOf(old));
  }
}
