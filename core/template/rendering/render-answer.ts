import { ExactNumber, err, ok, type Random, type Result } from "#core/base";
import { emptySnapshot } from "../data/snapshot.ts";
import type { TemplateFunction } from "../evaluation/function.ts";
import { Program } from "../evaluation/program.ts";
import { builtins } from "../functions/builtins.ts";
import type { Host } from "../session/host.ts";
import { defaultLimits } from "../session/limits.ts";
import { Session } from "../session/session.ts";
import { TemplateFault } from "../syntax/fault.ts";
import { defaultDelimiters } from "../syntax/lexer.ts";
import { parseTree } from "../syntax/parser.ts";
import { GoMap, Int, intOf, JsonNumber, List, Struct, type Value } from "../values/value.ts";

const table: ReadonlyMap<string, TemplateFunction> = new Map(builtins.map((one) => [one.name, one]));
const names: ReadonlySet<string> = new Set(table.keys());

const noRandom: Random = { below: () => 0, fraction: () => 0, bytes: (length) => new Uint8Array(length) };
export const noHost: Host = {
  nowMs: 0,
  random: noRandom,
  environment: new Map(),
  addresses: [],
  refusePath: () => "there are no files here",
  refuseOwner: () => undefined,
  runPlugin: () => ({ problem: "there are no commands here", stdout: "", stderr: "" }),
  cryptography: undefined,
};

/** Converts the JSON of an API answer. Whole numbers become ints, as they are in Nomad's own structs. */
function answerValue(data: unknown): Value {
  if (data === null || typeof data === "string" || typeof data === "boolean") return data;
  if (typeof data === "number") return Number.isInteger(data) ? new Int("int", data) : data;
  if (data instanceof ExactNumber)
    return /^-?\d+$/.test(data.literal) ? intOf("int", BigInt(data.literal)) : new JsonNumber(data.literal);
  if (Array.isArray(data)) return new List(data.map(answerValue));
  if (typeof data !== "object") return undefined;
  return new GoMap(
    undefined,
    Object.entries(data).map(([key, value]) => [key, answerValue(value)] as const),
  );
}

/**
 * Converts the objects of an answer to structs. A template that reads an unknown field of a struct fails, while a map
 * would print `<no value>`.
 */
function structsOf(data: unknown, typeName: string): Value {
  if (Array.isArray(data))
    return new List(
      data.map((item) => structsOf(item, typeName)),
      typeName,
    );
  if (data === null || typeof data !== "object") return answerValue(data);
  const values = Object.entries(data).map(([name, value]) => [name, answerValue(value)] as const);
  const type = { name: typeName, isPointer: false, fields: values.map(([name]) => name) };
  return new Struct(type, Object.fromEntries(values));
}

/**
 * Renders the template of a command's `-t` option over an answer of the API. Only Go's built-in functions are
 * available. If `typeName` is given, the objects in the answer are structs of this type, and reading an unknown field
 * is an error.
 */
export function renderTemplate(text: string, data: unknown, typeName?: string): Result<string> {
  const session = new Session({
    snapshot: emptySnapshot,
    host: noHost,
    limits: defaultLimits,
    failsOnMissingKey: false,
    denied: () => false,
  });
  try {
    const program = new Program(parseTree(text, defaultDelimiters, names), table);
    return ok(program.run(session, typeName === undefined ? answerValue(data) : structsOf(data, typeName)));
  } catch (error) {
    if (!(error instanceof TemplateFault)) throw error;
    return err("invalid", error.message, { hint: error.hint });
  }
}
