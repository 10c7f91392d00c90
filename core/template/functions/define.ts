import type { Dialect, Param, TemplateFunction } from "../evaluation/function.ts";
import type { Session } from "../session/session.ts";
import { GoMap, Int, List, type Value } from "../values/value.ts";

const both: readonly Dialect[] = ["go", "handlebars"];

/**
 * Declares a function: its name, the types of its parameters, the type of its result, a summary and its code. For
 * example: `declare("join", "string; []string", "string", "joins the elements of a list with a separator", …)`.
 */
export type Declare = (
  name: string,
  params: string,
  result: string,
  summary: string,
  call: (args: readonly Value[], session: Session) => Value,
) => TemplateFunction;

/**
 * Returns a function that declares the functions of one group. Parameters are Go types, separated by `; `. If the last
 * one ends in `...`, it accepts any number of arguments.
 */
export function group(title: string, kind: TemplateFunction["kind"] = "pure", isDeniedByDefault = false): Declare {
  return (name, params, result, summary, call) => {
    const listed = params === "" ? [] : params.split("; ");
    const last = listed.at(-1);
    const isVariadic = last?.endsWith("...") === true;
    const fixed = (isVariadic ? listed.slice(0, -1) : listed) as Param[];
    return {
      name,
      group: title,
      params: fixed,
      ...(isVariadic ? { variadic: last.slice(0, -3) as Param } : {}),
      result,
      summary,
      kind,
      dialects: both,
      isDeniedByDefault,
      call,
    };
  };
}

/**
 * Casts an argument to a string. Neither this cast nor those below check the type, because the evaluator has already
 * checked the argument against its declared type.
 */
export function text(value: Value): string {
  return value as string;
}

export function intValue(value: Value): number {
  return Number((value as Int).value);
}

export function listOf(value: Value): readonly Value[] {
  return (value as List).items;
}

export function mapOf(value: Value): GoMap {
  return value as GoMap;
}
