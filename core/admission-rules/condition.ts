import { celEnv, type CelInput, celType, isCelError, parse, plan } from "@bufbuild/cel";
import { strings } from "@bufbuild/cel/ext";
import { err, failureOf, ok, type Result } from "#core/base";
import { type Reference, unknownField } from "./fields.ts";

type Expression = ReturnType<typeof parse>["expr"];

/** Evaluates a condition. It asks only for the variables that the condition mentions. */
export type Condition = (valueOf: (variable: string) => CelInput) => Result<boolean>;

const environment = celEnv({ funcs: strings });
const TYPE_NAMES = ["bool", "bytes", "double", "int", "list", "map", "null_type", "string", "type", "uint"];

/**
 * Compiles a condition. Unknown variables, fields and functions are refused here, because CEL would notice them only
 * when it evaluates that part for a job.
 */
export function compileCondition(text: string, variables: readonly string[]): Result<Condition> {
  try {
    const parsed = parse(text);
    const references = referencesIn(parsed.expr);
    const used = [...new Set(references.map(([variable]) => variable))].filter((name) => !TYPE_NAMES.includes(name));
    const unknown = used.find((name) => !variables.includes(name));
    if (unknown !== undefined)
      return err("invalid", `There is no variable "${unknown}". This rule can use ${variables.join(", ")}.`);
    const mistake = references.map(unknownField).find(Boolean);
    if (mistake !== undefined) return err("invalid", mistake);
    const program = plan(environment, parsed);
    return ok((valueOf) => truthOf(() => program(Object.fromEntries(used.map((name) => [name, valueOf(name)])))));
  } catch (error) {
    return err(
      "invalid",
      failureOf(error).message.replace(/^<input>:(\d+):(\d+)/, "Line $1, column $2 of the condition"),
    );
  }
}

function truthOf(evaluate: () => ReturnType<ReturnType<typeof plan>>): Result<boolean> {
  try {
    const value = evaluate();
    if (typeof value === "boolean") return ok(value);
    return err(
      "invalid",
      isCelError(value) ? value.message : `the result has the type ${celType(value).name}, not bool`,
    );
  } catch (error) {
    return err("invalid", failureOf(error).message);
  }
}

/** Lists the references to free variables in an expression. Throws if the expression calls an unknown function. */
function referencesIn(expression: Expression | undefined): Reference[] {
  if (expression === undefined) return [];
  const { case: kind, value } = expression.exprKind;
  const reference = referenceOf(expression);
  if (reference) return [reference];
  if (kind === "selectExpr") return referencesIn(value.operand);
  if (kind === "listExpr") return value.elements.flatMap(referencesIn);
  if (kind === "callExpr") return [receiverOf(value.function, value.target), ...value.args].flatMap(referencesIn);
  if (kind === "structExpr")
    return value.entries
      .flatMap((entry) => [entry.keyKind.case === "mapKey" ? entry.keyKind.value : undefined, entry.value])
      .flatMap(referencesIn);
  if (kind !== "comprehensionExpr") return [];
  const own = [value.iterVar, value.iterVar2, value.accuVar];
  return [...referencesIn(value.iterRange), ...referencesIn(value.loopStep).filter(([name]) => !own.includes(name))];
}

function referenceOf({ exprKind: { case: kind, value } }: Expression): Reference | undefined {
  if (kind === "identExpr") return [value.name];
  if (kind !== "selectExpr") return undefined;
  const owner = value.operand && referenceOf(value.operand);
  return owner && [...owner, value.field];
}

/**
 * Returns the expression on which a function is called, if any, and throws if the function is unknown. A call such as
 * `strings.quote(x)` has no receiver, because `strings` is part of the function's name.
 */
function receiverOf(name: string, target: Expression | undefined): Expression | undefined {
  if (target?.exprKind.case === "identExpr" && environment.funcs.find(`${target.exprKind.value.name}.${name}`))
    return undefined;
  const isOperator = !/^[a-z]/i.test(name);
  if (isOperator || environment.funcs.find(name)) return target;
  throw new Error(`There is no function "${name}".`);
}
