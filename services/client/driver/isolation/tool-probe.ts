import { execFile } from "node:child_process";
import { statSync } from "node:fs";
import { promisify } from "node:util";
import { err, failureOf, ok, type Result } from "#core/base";

const PROBE_MS = 20_000;

/** Asks a program for its version. The answer is kept until the program changes, because the node asks every few seconds. */
export class ToolProbe {
  #known: { readonly stamp: string; readonly output: string } | undefined;

  async output(path: string, flag: string): Promise<Result<string>> {
    try {
      const stamp = `${path} ${statSync(path).ctimeMs}`;
      if (this.#known?.stamp !== stamp) {
        const { stdout, stderr } = await promisify(execFile)(path, [flag], { timeout: PROBE_MS });
        this.#known = { stamp, output: stdout + stderr };
      }
      return ok(this.#known.output);
    } catch (cause) {
      return err("unavailable", `${path} does not work; install it again: ${failureOf(cause).message.trim()}`);
    }
  }
}
