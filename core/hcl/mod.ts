/**
 * Reads HCL 2 and knows nothing about jobs. The grammar is that of the native syntax
 * (https://github.com/hashicorp/hcl/blob/main/hclsyntax/spec.md) and of the JSON syntax
 * (https://github.com/hashicorp/hcl/blob/main/json/spec.md).
 *
 * To read a configuration:
 * 1. `parseHcl(text, file)` returns the body, the source and the diagnostics. `parseHcl1` does so for HCL 1.
 * 2. `contentOf(body, schema, context)` picks the arguments and blocks that a schema allows, and reports the rest.
 *    `attributesOf` returns all arguments of a body without a schema.
 * 3. `new Evaluator(source).evaluate(attribute.expression, emptyScope)` computes a value, and `plainValue` turns it
 *    into plain data.
 *
 * `source.range(node)` returns the position of an argument, block, label or expression.
 */
export type { Attribute, Block, Body, Expression, JsonNode, Label } from "./ast.ts";
export { attributesOf, type BodyContent, type BodyContext, type BodySchema, contentOf } from "./body.ts";
export { Budget, BudgetFault } from "./budget.ts";
export { ConversionFault, convert } from "./convert.ts";
export {
  compatibleLine,
  type CompatibleText,
  type Diagnostic,
  diagnosticLine,
  Diagnostics,
  hasErrors,
  renderDiagnostic,
} from "./diagnostic.ts";
export { Evaluator } from "./evaluate.ts";
export { formatHcl } from "./format.ts";
export { disabledFileFunctions, type FileAccess, fileFunctions } from "./functions/files.ts";
export { type RandomBytes, randomFunctions } from "./functions/random.ts";
export { pureFunctions } from "./functions/table.ts";
export { isInteger, toBigInt, toFloat64 } from "./number.ts";
export { parseHcl, parseHcl1 } from "./parse.ts";
export { parseExpressionText } from "./parse-text.ts";
export { type Plain, plainValue } from "./plain.ts";
export { emptyScope, type FunctionTable, Scope } from "./scope.ts";
export { referencesIn } from "./references.ts";
export { Source, type Span } from "./source.ts";
export { parseType } from "./type-expression.ts";
export { boolType, dynamicType, numberType, stringType, type Type } from "./type.ts";
export { numberValue, objectValue, stringValue, typeOf, unknownValue, type Value } from "./value.ts";
