import { parseBool } from "#core/api";
import { err, ok, type Result } from "#core/base";

/** The parameters of a request. Those that the caller has not set are empty or absent. */
export type Parameters = Readonly<Record<string, string>>;

/** The body of an answer. */
export type Body = Iterable<string> | AsyncIterable<Uint8Array | string>;

export function flagOf(parameters: Parameters, name: string): Result<boolean> {
  const text = parameters[name] || "false";
  const flag = parseBool(text);
  if (flag !== undefined) return ok(flag);
  const cause = `strconv.ParseBool: parsing ${JSON.stringify(text)}: invalid syntax`;
  return err("bad_request", `Unknown option for ${name.replaceAll("_", " ")}: ${cause}`, { field: name });
}

/** Reads an integer parameter in the range from `least` to `most`. The default is `least`. */
export function countOf(parameters: Parameters, name: string, least: number, most: number): Result<number> {
  const count = Number(parameters[name] || least);
  if (Number.isInteger(count) && count >= least && count <= most) return ok(count);
  return err("bad_request", `${name} must be a whole number from ${least} to ${most}`, { field: name });
}
