/** Writes a tree of blocks in either syntax of HCL. */
import type { Prng } from "#core/base";

/** A literal, or an expression in the native syntax. */
export type Term = string | number | boolean | readonly Term[] | { readonly expression: string };

export interface Tree {
  readonly type: string;
  readonly label?: string | undefined;
  readonly attributes: [name: string, value: Term][];
  readonly blocks: Tree[];
  /** Whether the block may also be written as an argument whose value is an object. */
  readonly isMap?: boolean;
}

export function pick<T>(random: Prng, choices: readonly T[]): T {
  return choices[random.below(choices.length)] as T;
}

export function jsonText(blocks: Tree[]): string {
  return JSON.stringify(jsonBody({ type: "", attributes: [], blocks }));
}

function jsonBody({ attributes, blocks }: Tree): Record<string, unknown> {
  const body = Object.fromEntries(attributes.map(([name, value]) => [name, jsonTerm(value)]));
  for (const block of blocks) {
    const value = block.label === undefined ? jsonBody(block) : { [block.label]: jsonBody(block) };
    body[block.type] = block.type in body ? [body[block.type], value].flat() : value;
  }
  return body;
}

function jsonTerm(term: Term): unknown {
  if (typeof term !== "object") return term;
  return "expression" in term ? `\${${term.expression}}` : term.map(jsonTerm);
}

/** Writes the native syntax with untidy spaces and comments, so that the formatter has work to do. */
export function nativeText(blocks: readonly Tree[], random: Prng): string {
  const space = (): string => pick(random, ["", " ", " ", "   ", "\t"]);
  const end = (): string =>
    random.below(8) > 0 ? "\n" : pick(random, [" # a = {\n", "// }\n", " /* b */\n", "\n\n", " \r\n"]);
  const term = (value: Term): string => {
    if (typeof value !== "object") return JSON.stringify(value);
    if ("expression" in value) return value.expression;
    const gap = pick(random, [space, end]);
    return `[${value.map((item) => gap() + term(item)).join(",")}${value.length > 0 ? pick(random, ["", ","]) : ""}${gap()}]`;
  };
  const attribute = ([name, value]: [string, Term]): string => {
    const isHeredoc = typeof value === "string" && value.endsWith("\n");
    const text = isHeredoc ? `${pick(random, ["<<", "<<-"])}END\n${value}END\n` : term(value) + end();
    return `${space()}${name}${space()}=${space()}${text}`;
  };
  const block = (tree: Tree): string => {
    const label = tree.label === undefined ? "" : ` "${tree.label}"`;
    const sign = tree.isMap === true ? pick(random, ["", "="]) : "";
    const body = [...tree.attributes.map(attribute), ...tree.blocks.map(block)].join("");
    return `${space()}${tree.type}${label}${sign}${space()}{${body && end() + body}${space()}}${end()}`;
  };
  return blocks.map(block).join("");
}
