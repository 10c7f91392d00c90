import type { Result } from "#core/base";
import type { Struct } from "#core/schema";
import { decodeJson, parseJson } from "#core/wire";
import type { Context } from "./context.ts";
import { readInput } from "./text-file.ts";

/**
 * Reads a specification from a file or, for `-`, from the standard input. With `-json`, the content is decoded as the
 * API's JSON. Otherwise it is passed to `parse`.
 */
export async function readSpecification<T>(
  context: Context,
  path: string,
  noun: Struct<T>,
  parse: (text: string, file: string) => Result<T>,
): Promise<Result<T>> {
  const text = await readInput(context, path);
  if (!text.ok) return text;
  if (!context.flags.bool("json")) return parse(text.value, path === "-" ? "stdin" : path);
  const parsed = parseJson(text.value);
  return parsed.ok ? decodeJson(noun, parsed.value) : parsed;
}
