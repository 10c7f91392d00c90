import { err, failureOf, ok, type Result } from "#core/base";
import type { Struct } from "#core/schema";
import { decodeJson, parseJson } from "#core/wire";
import type { Context } from "./context.ts";
import { readTextFile } from "./text-file.ts";

/** Reads a file or, for `-`, the standard input. With `-json` it has the form of the API, and otherwise `parse` reads it. */
export async function readSpecification<T>(
  { io, flags }: Context,
  path: string,
  noun: Struct<T>,
  parse: (text: string, file: string) => Result<T>,
): Promise<Result<T>> {
  const text = path === "-" ? ok(await io.readAll()) : readFile(path);
  if (!text.ok) return text;
  if (!flags.bool("json")) return parse(text.value, path === "-" ? "stdin" : path);
  const parsed = parseJson(text.value);
  return parsed.ok ? decodeJson(noun, parsed.value) : parsed;
}

function readFile(path: string): Result<string> {
  try {
    return ok(readTextFile(path));
  } catch (error) {
    return err("invalid", `Failed to read file ${JSON.stringify(path)}: ${failureOf(error).message}`);
  }
}
