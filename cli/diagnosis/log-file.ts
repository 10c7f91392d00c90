import { close, fstat, mkdirSync, open, openSync } from "node:fs";
import { readdir, rename, rm } from "node:fs/promises";
import { join, parse, resolve } from "node:path";
import { promisify } from "node:util";
import { err, failureOf, ok, product, type Result } from "#core/base";
import type { AgentSettings } from "#core/config";
import type { LogSpace, LogTarget } from "#cli/platform";

const ROTATE_MS = 24 * 3_600_000;
const MODE = 0o640;

/**
 * The file that `log_file` names. It is rotated as in Nomad: `agent.log` becomes `agent-TIME.log` when it is too large or
 * too old.
 */
export class LogFile implements LogTarget {
  readonly path: string;
  readonly #settings: AgentSettings;
  readonly #nowMs: () => number;
  #current: { readonly descriptor: number; readonly openedAtMs: number };

  /** Opens the file, so that a wrong path is reported at the start. Returns undefined if `log_file` is not set. */
  static open(settings: AgentSettings, nowMs: () => number): Result<LogFile | undefined> {
    const { log_file: path } = settings;
    if (!path) return ok(undefined);
    const file = resolve(path, path.endsWith("/") ? `${product.name}.log` : "");
    try {
      mkdirSync(parse(file).dir, { recursive: true });
      return ok(new LogFile(file, settings, nowMs));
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
    this.#current = { descriptor: openSync(path, "a", MODE), openedAtMs: nowMs() };
  }

  get descriptor(): number {
    return this.#current.descriptor;
  }

  async prepare(): Promise<LogSpace> {
    const bytesMax = this.#settings.log_rotate_bytes || Infinity;
    const isOld = this.#nowMs() - this.#current.openedAtMs >= (this.#settings.log_rotate_duration || ROTATE_MS);
    const { size } = await promisify(fstat)(this.descriptor);
    if (!isOld && size < bytesMax) return { sizeBytes: size, bytesMax };
    await this.#rotate();
    const { size: sizeBytes } = await promisify(fstat)(this.descriptor);
    if (sizeBytes > 0 && sizeBytes >= bytesMax) throw new Error(`${this.path} is full and cannot be renamed`);
    return { sizeBytes, bytesMax };
  }

  async #rotate(): Promise<void> {
    // If the file was removed or cannot be renamed, the log continues under its usual name.
    await this.#archive().catch(() => {});
    // The old descriptor is closed last, because an agent that exits meanwhile writes its last lines to it.
    const old = this.descriptor;
    this.#current = { descriptor: await promisify(open)(this.path, "a", MODE), openedAtMs: this.#nowMs() };
    await promisify(close)(old);
  }

  async #archive(): Promise<void> {
    const { dir, name, ext } = parse(this.path);
    const stampOf = (file: string): number => Number(file.slice(name.length + 1, file.length - ext.length));
    const stamps = (await readdir(dir)).flatMap((file) =>
      file === `${name}-${stampOf(file)}${ext}` ? [stampOf(file)] : [],
    );
    const pathOf = (stamp: number): string => join(dir, `${name}-${stamp}${ext}`);
    const older = stamps.filter(Number.isSafeInteger).toSorted((left, right) => right - left);
    const stamp = Math.max(this.#nowMs(), (older[0] ?? 0) + 1);
    await rename(this.path, pathOf(stamp));
    const kept = this.#settings.log_rotate_max_files || Infinity;
    for (const old of [stamp, ...older].slice(Math.max(0, kept))) await rm(pathOf(old));
  }
}
