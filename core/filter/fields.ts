import { type Expression, Parser, type Selector } from "./syntax.ts";

/** Lists the fields that a filter reads. `compileFilter` must have accepted the text. */
export function filterFields(text: string): Selector[] {
  return fieldsIn(new Parser(text).parse());
}

function fieldsIn(expression: Expression): Selector[] {
  if (expression.kind === "test") return [expression.selector];
  return expression.kind === "not" ? fieldsIn(expression.part) : expression.parts.flatMap(fieldsIn);
}
