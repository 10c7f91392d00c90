import type { Span } from "./source.ts";
import type { Value } from "./value.ts";

/** An expression, such as the right side of `=`. Its span refers to the source that was parsed. */
export type Expression =
  | Literal
  | Template
  | Traversal
  | Relative
  | Index
  | Splat
  | Call
  | Unary
  | Binary
  | Conditional
  | Tuple
  | ObjectExpression
  | ForExpression
  | Parentheses;

export interface Literal extends Span {
  readonly kind: "literal";
  readonly value: Value;
}

/** A string with interpolations `${…}` and directives `%{…}`. A single interpolation keeps the type of its value. */
export interface Template extends Span {
  readonly kind: "template";
  readonly parts: readonly TemplatePart[];
  readonly form: "quoted" | "heredoc" | "bare";
}

export type TemplatePart = TemplateLiteral | TemplateInterpolation | TemplateIf | TemplateFor;

export interface TemplateLiteral extends Span {
  readonly kind: "text";
  readonly text: string;
}

export interface TemplateInterpolation extends Span {
  readonly kind: "interpolation";
  readonly expression: Expression;
  /** Holds the original text if it differs from the text at the span. That happens in strings of the JSON syntax. */
  readonly verbatim?: string;
}

export interface TemplateIf extends Span {
  readonly kind: "if";
  readonly condition: Expression;
  readonly whenTrue: readonly TemplatePart[];
  readonly whenFalse: readonly TemplatePart[];
}

export interface TemplateFor extends Span {
  readonly kind: "for";
  readonly keyName: string | undefined;
  readonly valueName: string;
  readonly collection: Expression;
  readonly body: readonly TemplatePart[];
}

/** A name followed by constant steps, such as `local.sizes["small"]`. */
export interface Traversal extends Span {
  readonly kind: "traversal";
  readonly root: string;
  readonly rootSpan: Span;
  readonly steps: readonly Step[];
  /** Holds the original text, as in `TemplateInterpolation`. */
  readonly verbatim?: string;
}

export interface Step extends Span {
  readonly kind: "attribute" | "index";
  readonly key: Value;
}

/** Constant steps after any other expression, such as `f(x).name`. */
export interface Relative extends Span {
  readonly kind: "relative";
  readonly source: Expression;
  readonly steps: readonly Step[];
}

export interface Index extends Span {
  readonly kind: "index";
  readonly collection: Expression;
  readonly key: Expression;
}

/** Applies steps to every item of `source`. `source[*].a.b` may contain any steps, and `source.*.a` only attributes. */
export interface Splat extends Span {
  readonly kind: "splat";
  readonly source: Expression;
  readonly steps: readonly SplatStep[];
}

/** A step that is applied to each item of a splat. Its `collection` or `source` field is only a placeholder. */
export type SplatStep = Step | Index | Splat;

export interface Call extends Span {
  readonly kind: "call";
  readonly name: string;
  readonly nameSpan: Span;
  readonly arguments: readonly Expression[];
  /** Whether the last argument ends in `...`, so that its items become separate arguments. */
  readonly spread: boolean;
}

export type UnaryOperator = "!" | "-";
export type BinaryOperator = "||" | "&&" | "==" | "!=" | ">" | ">=" | "<" | "<=" | "+" | "-" | "*" | "/" | "%";

export interface Unary extends Span {
  readonly kind: "unary";
  readonly operator: UnaryOperator;
  readonly operand: Expression;
}

export interface Binary extends Span {
  readonly kind: "binary";
  readonly operator: BinaryOperator;
  readonly left: Expression;
  readonly right: Expression;
}

export interface Conditional extends Span {
  readonly kind: "conditional";
  readonly condition: Expression;
  readonly whenTrue: Expression;
  readonly whenFalse: Expression;
}

export interface Tuple extends Span {
  readonly kind: "tuple";
  readonly items: readonly Expression[];
}

export interface ObjectItem {
  /** A bare name is a literal key. To use the value of a variable as the key, write it in parentheses: `(name)`. */
  readonly key: Expression;
  readonly value: Expression;
}

export interface ObjectExpression extends Span {
  readonly kind: "object";
  readonly items: readonly ObjectItem[];
}

export interface ForExpression extends Span {
  readonly kind: "for";
  readonly keyName: string | undefined;
  readonly valueName: string;
  readonly collection: Expression;
  /** Only expressions that create an object, `{for …}`, have a key. */
  readonly key: Expression | undefined;
  readonly value: Expression;
  readonly condition: Expression | undefined;
  /** Whether the expression has the form `=> value...`, which collects the values with the same key in a list. */
  readonly grouped: boolean;
}

export interface Parentheses extends Span {
  readonly kind: "parentheses";
  readonly inner: Expression;
}

export interface Attribute extends Span {
  readonly name: string;
  readonly nameSpan: Span;
  readonly expression: Expression;
}

export interface Label extends Span {
  readonly value: string;
}

export interface Block extends Span {
  readonly type: string;
  readonly typeSpan: Span;
  readonly labels: readonly Label[];
  readonly body: Body;
}

/** The body of a block or file. In the JSON syntax, only a schema can tell arguments from blocks. */
export type Body = NativeBody | JsonBody;

export interface NativeBody extends Span {
  readonly kind: "native";
  readonly attributes: readonly Attribute[];
  readonly blocks: readonly Block[];
}

export interface JsonBody extends Span {
  readonly kind: "json";
  /** Usually holds one object. It holds several if the value of the block is a list, whose items are merged. */
  readonly objects: readonly JsonObject[];
  /** Whether the body follows the rules of HCL 1: strings are not templates, and names may be repeated. */
  readonly isHcl1?: boolean;
}

export type JsonNode = JsonObject | JsonArray | JsonScalar;

export interface JsonObject extends Span {
  readonly kind: "jsonObject";
  readonly members: readonly JsonMember[];
  /** In HCL 1, an object may stand for the label or the body of a block. */
  readonly writtenAs?: "label" | "block";
}

export interface JsonMember extends Span {
  readonly name: string;
  readonly nameSpan: Span;
  readonly value: JsonNode;
}

export interface JsonArray extends Span {
  readonly kind: "jsonArray";
  readonly items: readonly JsonNode[];
}

export interface JsonScalar extends Span {
  readonly kind: "jsonScalar";
  readonly value: Value;
}
