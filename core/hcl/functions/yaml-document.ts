import { Composer, CST, type Document, Lexer, Parser } from "yaml";
import { FunctionFault } from "../scope.ts";

/** Parses YAML source that must hold exactly one document. All scalars stay strings. */
export function parseYamlDocument(text: string): Document {
  // The check for unique keys takes quadratic time, so it is turned off.
  const composer = new Composer({ schema: "failsafe", resolveKnownTags: false, logLevel: "silent", uniqueKeys: false });
  const [document, second] = composer.compose(tokensOf(text));
  if (document === undefined) throw new FunctionFault("the text contains no YAML document", 0);
  const [problem] = document.errors;
  if (problem !== undefined) throw new FunctionFault(`${reasonOf(problem)} at ${placeOf(text, problem.pos[0])}`, 0);
  if (second !== undefined)
    throw new FunctionFault(`only one document is allowed, but another begins at ${placeOf(text, second.range[0])}`, 0);
  return document;
}

function* tokensOf(text: string): Generator<CST.Token> {
  const parser = new Parser();
  try {
    for (const lexeme of lexemesOf(text)) yield* parser.next(lexeme);
    yield* parser.end();
  } catch (error) {
    throw error instanceof RangeError ? new FunctionFault(reasonOf(error), 0) : error;
  }
}

/**
 * Splits YAML source into lexemes. Nomad ignores the indentation of lines between brackets, but the `yaml` package
 * enforces it and has no option to turn that off. So this function sets the lexer's required indentation to zero until
 * the bracket closes.
 */
function* lexemesOf(text: string): Generator<string> {
  const lexer = new Lexer();
  const outerIndents: unknown[] = [];
  let isScalar = false;
  for (const lexeme of lexer.lex(text)) {
    if (!isScalar && (lexeme === "[" || lexeme === "{")) {
      outerIndents.push(lexer["indentNext"]);
      lexer["indentNext"] = 0;
    } else if (!isScalar && (lexeme === "]" || lexeme === "}")) lexer["indentNext"] = outerIndents.pop() ?? 0;
    isScalar = lexeme === CST.SCALAR;
    yield lexeme;
  }
}

/** Returns the message to show for an error. It rewords a stack overflow, which `yaml` reports like a syntax error. */
function reasonOf({ message }: Error): string {
  return message.includes("call stack") ? "values are nested too deeply" : message;
}

function placeOf(text: string, offset: number): string {
  const before = text.slice(0, offset).split("\n");
  return `line ${before.length}, column ${(before.at(-1) as string).length + 1}`;
}
