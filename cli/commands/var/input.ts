import { err, failureOf, ok, type Result } from "#core/base";
import { Variable } from "#core/model";
import { empty } from "#core/schema";
import { type Context, type Flag, readTextFile } from "#cli/shell";
import { parseVariable } from "./write.ts";

export const inputFlag: Flag = {
  name: "in",
  type: "text",
  value: "format",
  help: "The format of the specification: hcl or json. By default, it is detected from the content.",
};

/** The arguments of a command. They begin with a path, a specification, or both. */
export interface Arguments {
  readonly path: string | undefined;
  readonly specification: string | undefined;
  readonly rest: readonly string[];
}

function isReference(word = ""): boolean {
  return word === "-" || word.startsWith("@");
}

export function splitArguments(args: readonly string[]): Arguments {
  const rest = [...args];
  const path = isReference(rest[0]) ? undefined : rest.shift();
  return { path, specification: isReference(rest[0]) ? rest.shift() : undefined, rest };
}

/**
 * Builds the variable that the arguments describe. The path argument and `-namespace` take precedence over the
 * specification.
 */
export async function variableOf(context: Context, { path, specification }: Arguments): Promise<Result<Variable>> {
  const read = specification === undefined ? ok(empty(Variable)) : await readSpecification(context, specification);
  if (!read.ok) return read;
  const written = read.value;
  const target = { path: path ?? written.path, namespace: context.flags.text("namespace") ?? written.namespace };
  if (target.path === "")
    return err("invalid", "The variable has no path", { hint: "give the path as the first argument" });
  // The modify index in the specification does not apply if the variable is written to another path or namespace.
  const isCopy = !["", target.path].includes(written.path) || !["", target.namespace].includes(written.namespace);
  return ok(empty(Variable, { ...target, items: written.items, modifyIndex: isCopy ? 0 : written.modifyIndex }));
}

async function readSpecification(context: Context, reference: string): Promise<Result<Variable>> {
  const text = await readReference(context, reference);
  if (!text.ok) return text;
  const format = context.flags.text("in") ?? (text.value.trimStart().startsWith("{") ? "json" : "hcl");
  if (format === "json") return parseVariable(text.value);
  if (format !== "hcl") return err("invalid", 'Invalid value for "-in"; valid values are [hcl, json]');
  const { readHclVariable } = await import("./hcl-specification.ts");
  return readHclVariable(text.value, reference.slice(1) || "<stdin>");
}

/** Reads arguments of the form `key=value`. Error messages do not quote an argument, because it may be a secret. */
export async function itemsOf(
  context: Context,
  { specification, rest }: Arguments,
): Promise<Result<Record<string, string>>> {
  if ([specification ?? "", ...rest].filter((word) => /^([^=]+=)?-$/.test(word)).length > 1)
    return err("invalid", "Only one argument can be read from the standard input");
  const items = new Map<string, string>();
  for (const [at, word] of rest.entries()) {
    const [, key, written = ""] = /^([^=-][^=]*)=(.*)$/s.exec(word) ?? [];
    if (key === undefined)
      return err("invalid", `Item ${at + 1} does not have the form key=value`, {
        hint: "put values with spaces in quotes, and write options before the path",
      });
    const value = isReference(written) ? await readReference(context, written) : ok(written.replace(/^\\@/, "@"));
    if (!value.ok) return value;
    items.set(key, value.value);
  }
  return ok(Object.fromEntries(items));
}

async function readReference({ io }: Context, reference: string): Promise<Result<string>> {
  try {
    return ok(reference === "-" ? await io.readAll() : readTextFile(reference.slice(1)));
  } catch (error) {
    return err("io", `Error reading ${reference}: ${failureOf(error).message}`, {
      hint: "name a text file, and encode binary data with base64; write \\@ if a value begins with @",
    });
  }
}
