import { readFileSync, writeFileSync } from "node:fs";
import { err, failure, FailureError, failureOf, ok, type Result } from "#core/base";
import type { Context } from "./context.ts";

/** Reads a text file. It throws if the file cannot be read, and names the line if the text is not UTF-8. */
export function readTextFile(path: string): string {
  const bytes = readFileSync(path);
  const text = bytes.toString("utf8");
  const again = Buffer.from(text);
  if (again.equals(bytes)) return text;
  const at = bytes.findIndex((byte, index) => byte !== again[index]);
  const line = bytes.subarray(0, at).filter((byte) => byte === 10).length + 1;
  throw new FailureError(
    failure("invalid", `line ${line} is not UTF-8 text`, { place: { file: path, line, column: 1 } }),
  );
}

/** Reads a text file, or the standard input if the path is `-`. */
export async function readInput({ io }: Context, path: string): Promise<Result<string>> {
  try {
    return ok(path === "-" ? await io.readAll() : readTextFile(path));
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === "ENOENT";
    return err("invalid", isMissing ? `open ${path}: no such file or directory` : failureOf(error).message);
  }
}

/** Creates a file. It fails if the file exists, so that an `init` command never overwrites the user's work. */
export function writeNewFile(path: string, text: string, mode = 0o666): Result<void> {
  try {
    writeFileSync(path, text, { flag: "wx", mode });
    return ok(undefined);
  } catch (error) {
    return err("io", `Failed to write ${JSON.stringify(path)}: ${failureOf(error).message}`, {
      hint: "name another file",
    });
  }
}
