import Handlebars from "handlebars";
import { err, nearest, ok, type Result } from "#core/base";
import { QueryCache } from "../data/query-cache.ts";
import { ArgumentMismatch, checkedArgument } from "../evaluation/arguments.ts";
import type { Param, TemplateFunction } from "../evaluation/function.ts";
import { defaultLimits, type Limits } from "../session/limits.ts";
import type { Session } from "../session/session.ts";
import { CallFault, TemplateFault } from "../syntax/fault.ts";
import { Channel, Int, isTrue, Struct, type Value } from "../values/value.ts";
import { functionNames, functions } from "./function-table.ts";
import { fromHandlebars, toHandlebars } from "./handlebars-values.ts";
import type { ParsedTemplate } from "./template.ts";

interface Location {
  readonly start: { readonly line: number; readonly column: number };
}

interface HelperOptions {
  readonly loc?: Location;
  /** The values of `@key`, `@index`, `@first` and `@last` at this point of a loop. */
  readonly data?: Readonly<Record<string, unknown>>;
}

/**
 * The functions that are not registered as helpers. Handlebars has partials instead of `executeTemplate`, and no
 * function values that `call` could call.
 */
const notHelpers: ReadonlySet<string> = new Set(["executeTemplate", "call"]);

/** Parses a template in the Handlebars language. If this fails, the failure names the line. */
export function parseHandlebars(
  source: string,
  options: { readonly file?: string; readonly limits?: Limits } = {},
): Result<ParsedTemplate> {
  const { file = "(dynamic)", limits = defaultLimits } = options;
  if (source.length > limits.handlebarsSourceMax)
    return err("too_large", `${file}: parse: the template is longer than ${limits.handlebarsSourceMax} characters`);
  try {
    Handlebars.precompile(source, { strict: true });
    return ok({ file, source, queries: new QueryCache(), run: new HandlebarsProgram(source).run });
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    const line = Number(/on line (\d+)/.exec(message)?.[1] ?? lineOf(error) ?? 1);
    const place = { file, line, column: 1 };
    const withoutExcerpt = message.replace(/^([^\n]*)\n[\s\S]*?\n(?=Expecting)/, "$1 ");
    return err("invalid", `${file}: parse: template: :${line}: ${withoutExcerpt}`, { place });
  }
}

/** Creates the data at the root of a template. It has no fields and prints nothing. */
function rootOf(): object {
  const root = Object.create(null) as object;
  return Object.defineProperty(root, "toString", { value: () => "" });
}

function lineOf(error: unknown): number | undefined {
  const line = (error as { readonly lineNumber?: unknown }).lineNumber;
  return typeof line === "number" ? line : undefined;
}

class HandlebarsProgram {
  readonly #source: string;
  /** The session of the current rendering. Renderings of a template never overlap. */
  #session: Session | undefined;
  readonly #render: (data: unknown) => string;

  constructor(source: string) {
    this.#source = source;
    const instance = Handlebars.create();
    instance.unregisterHelper("log");
    for (const declared of functions) if (!notHelpers.has(declared.name)) this.#register(instance, declared);
    const compiled = instance.compile(source, { strict: true, noEscape: true });
    this.#render = (data) =>
      compiled(data, { allowProtoPropertiesByDefault: false, allowProtoMethodsByDefault: false });
  }

  run = (session: Session): string => {
    this.#session = session;
    try {
      const output = this.#render(rootOf());
      if (output.length > session.limits.outputMax)
        throw new CallFault(`the output is longer than ${session.limits.outputMax} characters`);
      return output;
    } catch (error) {
      if (error instanceof TemplateFault || !(error instanceof Error)) throw error;
      throw this.#faultOf(error);
    } finally {
      this.#session = undefined;
    }
  };

  /**
   * Converts an error of Handlebars to a `TemplateFault`. An error about an unknown name is reworded, because the
   * original message prints the whole object that lacks the name, and that object may contain secrets.
   */
  #faultOf(error: Error): TemplateFault {
    const unknown = /^(?=[\s\S]* - \d+:\d+$)"([\s\S]*?)" not defined in [\s\S]* - (\d+):(\d+)$/.exec(error.message);
    if (unknown === null) {
      const line = lineOf(error) ?? 1;
      return new TemplateFault("execute", `template: :${line}: ${error.message}`, this.#positionOf(line));
    }
    const [, name = "", line = "1", column = "0"] = unknown;
    const near = nearest(name, functionNames);
    const hint = `expected a field of the data here, or a helper${near === undefined ? "" : `; did you mean ${near}?`}`;
    const message = `template: :${line}:${column}: ${JSON.stringify(name)} is not defined`;
    return new TemplateFault("execute", message, this.#positionOf(Number(line)) + Number(column), hint);
  }

  #positionOf(line: number): number {
    const before = this.#source.split("\n").slice(0, line - 1);
    return before.reduce((sum, text) => sum + text.length + 1, 0);
  }

  #register(instance: typeof Handlebars, declared: TemplateFunction): void {
    instance.registerHelper(declared.name, (...given: unknown[]) => {
      const { loc, data } = given.pop() as HelperOptions;
      // Handlebars calls the helper `key` even for the loop variable `@key`. A call without arguments therefore returns
      // the loop variable of that name, if there is one.
      if (given.length === 0 && data !== undefined && Object.hasOwn(data, declared.name)) return data[declared.name];
      const session = this.#session as Session;
      session.position = loc === undefined ? 0 : this.#positionOf(loc.start.line) + loc.start.column;
      try {
        return toHandlebars(bounded(call(declared, given.map(fromHandlebars), session)));
      } catch (error) {
        if (!(error instanceof CallFault || error instanceof ArgumentMismatch)) throw error;
        const { line, column } = loc?.start ?? { line: 1, column: 0 };
        const message = `template: :${line}:${column}: error calling ${declared.name}: ${error.message}`;
        throw new TemplateFault("execute", message, this.#positionOf(line) + column);
      }
    });
  }
}

const LOOP_MAX = 1_000_000;

/** Refuses long loops, because Handlebars needs all numbers of a loop in memory at once. */
function bounded(value: Value): Value {
  if (value instanceof Channel && value.end - value.start > LOOP_MAX)
    throw new CallFault(`a loop of more than ${LOOP_MAX} numbers is too long for Handlebars`);
  return value;
}

function call(declared: TemplateFunction, args: readonly Value[], session: Session): Value {
  const { name, params, variadic } = declared;
  session.step();
  if (session.denied(name)) throw new CallFault("function is disabled");
  // If no argument decides the result, the index is -1, which selects the last argument.
  if (name === "and" || name === "or") return args.at(args.findIndex((arg) => isTrue(arg) === (name === "or")));
  if (name === "scratch" && args.length > 0) return scratch(declared, args, session);
  const hasValidArity = variadic === undefined ? args.length === params.length : args.length >= params.length;
  if (!hasValidArity) {
    const want = variadic === undefined ? String(params.length) : `at least ${params.length}`;
    throw new CallFault(`wrong number of args for ${name}: want ${want} got ${args.length}`);
  }
  return declared.call(
    args.map((arg, index) => fitted(arg, params[index] ?? variadic ?? "any")),
    session,
  );
}

/** Checks an argument. Handlebars has only one type of number, so a whole number is also accepted as a float. */
function fitted(arg: Value, param: Param): Value {
  if (param === "float64" && arg instanceof Int) return Number(arg.value);
  return checkedArgument(arg, param);
}

/** Calls a method of the scratch store. Its name is the first argument, as in `{{scratch "Set" "key" value}}`. */
function scratch(declared: TemplateFunction, [name, ...args]: readonly Value[], session: Session): Value {
  const store = declared.call([], session) as Struct;
  const methods = store.type.methods ?? {};
  const method = typeof name === "string" && Object.hasOwn(methods, name) ? methods[name] : undefined;
  if (method === undefined || method.params.length !== args.length)
    throw new CallFault(`scratch needs one of ${Object.keys(methods).join(", ")}, followed by its arguments`);
  return method.call(
    store as never,
    args.map((arg, index) => fitted(arg, method.params[index] as Param)),
  );
}
