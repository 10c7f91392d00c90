import { err, ok, type Result } from "#core/base";
import type { HttpMatch } from "#core/mesh";
import { escapeRegex } from "#core/values";

/**
 * A rule that sends certain requests to the new version from the start: those with this header or cookie. Without
 * `value`, any value matches.
 */
export interface Tester {
  readonly kind: "header" | "cookie";
  readonly name: string;
  readonly value?: string;
}

/** Reads a rule as it is written on the command line: `header:NAME[=VALUE]` or `cookie:NAME[=VALUE]`. */
export function parseTester(text: string): Result<Tester> {
  const match = /^(header|cookie):([^=]+)(?:=(.+))?$/.exec(text);
  const [, kind, name = "", value] = match ?? [];
  if (!match || !isToken(name))
    return err("invalid", `-testers ${JSON.stringify(text)} is not header:NAME=VALUE or cookie:NAME=VALUE`, {
      field: "-testers",
      hint: "leave out =VALUE to match any value: -testers header:x-canary",
    });
  return ok({ kind: kind as Tester["kind"], name, ...(value !== undefined && { value }) });
}

/** Whether a string can be the name of a header or a cookie (a `token` in RFC 9110, section 5.6.2). */
export function isToken(name: string): boolean {
  return /^[!#$%&'*+.^_`|~0-9A-Za-z-]{1,128}$/.test(name);
}

export function testerText({ kind, name, value }: Tester): string {
  return value === undefined ? `${kind} ${name}` : `${kind} ${name}=${value}`;
}

/** Returns the condition on a header by which a route recognizes the requests of a tester. */
export function testerMatch({ kind, name, value }: Tester): HttpMatch {
  if (kind === "header") return value === undefined ? { Name: name, Present: true } : { Name: name, Exact: value };
  const wanted = value === undefined ? "[^;]*" : escapeRegex(value);
  return { Name: "cookie", Regex: `(?:.*;\\s*)?${escapeRegex(name)}=${wanted}(?:;.*)?` };
}
