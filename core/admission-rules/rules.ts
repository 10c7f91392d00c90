import { POLICY_LENGTH_MAX } from "#core/admission";
import { err, ok, type Result } from "#core/base";
import {
  type Attribute,
  type Block,
  type BodyContext,
  type BodySchema,
  contentOf,
  type Diagnostic,
  Diagnostics,
  emptyScope,
  Evaluator,
  hasErrors,
  parseHcl1,
  plainValue,
  renderDiagnostic,
} from "#core/hcl";
import { compileCondition, type Condition } from "./condition.ts";

export interface AdmissionRule {
  readonly name: string;
  readonly each: keyof typeof ownVariables;
  readonly when: Condition | undefined;
  readonly require: Condition;
  readonly message: string;
  readonly at: string | undefined;
  readonly allowsInterpolation: boolean;
}

const commonVariables = ["job", "previous", "diff", "operation", "ns", "caller"];
const ownVariables = { job: [], group: ["group"], task: ["group", "task"] } as const;

const fileSchema: BodySchema = { attributes: new Set(), blocks: new Map([["rule", ["name"]]]) };
const ruleSchema: BodySchema = {
  attributes: new Set(["each", "when", "require", "message", "at", "allow_interpolation"]),
  blocks: new Map(),
};

/** Reads the file of a policy. The failure lists all of its problems. */
export function readAdmissionRules(text: string, file: string): Result<readonly AdmissionRule[]> {
  if (text.length > POLICY_LENGTH_MAX)
    return err("bad_request", `${file} has more than ${POLICY_LENGTH_MAX} characters`, {
      hint: "split it into several policies",
    });
  const { body, source, diagnostics } = parseHcl1(text, file);
  if (hasErrors(diagnostics)) return refused(diagnostics);
  const context = { source, diagnostics: new Diagnostics(source) };
  const rules = contentOf(body, fileSchema, context).blocks.flatMap(
    (block) => new RuleReader(block, context).rule() ?? [],
  );
  if (context.diagnostics.hasErrors) return refused(context.diagnostics.sorted());
  if (rules.length > 0) return ok(rules);
  return err("bad_request", `${file} has no rule block`, { hint: "`drover policy init` writes an example" });
}

function refused(problems: readonly Diagnostic[]): Result<never> {
  return err("bad_request", problems.map(renderDiagnostic).join("\n").trimEnd());
}

class RuleReader {
  readonly #block: Block;
  readonly #context: BodyContext;
  readonly #attributes: ReadonlyMap<string, Attribute>;

  constructor(block: Block, context: BodyContext) {
    this.#block = block;
    this.#context = context;
    this.#attributes = contentOf(block.body, ruleSchema, context).attributes;
  }

  rule(): AdmissionRule | undefined {
    const name = this.#block.labels[0]?.value ?? "";
    if (!/^[\w-]{1,128}$/.test(name)) this.#refuse('The name must consist of 1 to 128 letters, digits, "_" and "-".');
    this.#checkArguments();
    const each = (this.#text("each", /^(job|group|task)$/, '"job", "group" or "task"') ??
      "job") as AdmissionRule["each"];
    const variables = [...commonVariables, ...ownVariables[each]];
    const [when, require] = ["when", "require"].map((key) => this.#condition(key, variables));
    const message = this.#text("message", /^.{1,500}$/s, "a string of at most 500 characters") ?? "";
    const at = this.#text("at", /^[\w.]{1,128}$/, 'a path in the job file, such as "config.image"');
    const allowsInterpolation = this.#text("allow_interpolation", /^(true|false)$/, "true or false") === "true";
    return require && { name, each, when, require, message, at, allowsInterpolation };
  }

  /**
   * Reports missing and repeated arguments. In HCL 1 the last of several values wins, which would silently drop a
   * condition.
   */
  #checkArguments(): void {
    const { body } = this.#block;
    const members = body.kind === "json" ? body.objects.flatMap((object) => object.members) : [];
    for (const key of this.#attributes.keys())
      if (members.filter(({ name }) => name.toLowerCase() === key).length > 1)
        this.#refuse(`"${key}" may be set only once. Write a second rule.`, key);
    for (const key of ["require", "message"])
      if (!this.#attributes.has(key)) this.#refuse(`The argument "${key}" is required.`);
  }

  #condition(key: string, variables: readonly string[]): Condition | undefined {
    const text = this.#text(key, /\S/, "a string that contains a condition in CEL");
    if (text === undefined) return undefined;
    const compiled = compileCondition(text, variables);
    return compiled.ok ? compiled.value : this.#refuse(compiled.failure.message, key);
  }

  #text(key: string, form: RegExp, expected: string): string | undefined {
    const attribute = this.#attributes.get(key);
    if (attribute === undefined) return undefined;
    const value = plainValue(new Evaluator(this.#context.source).evaluate(attribute.expression, emptyScope));
    const text = typeof value === "object" ? "" : String(value);
    return form.test(text) ? text : this.#refuse(`"${key}" must be ${expected}.`, key);
  }

  #refuse(detail: string, key = ""): undefined {
    this.#context.diagnostics.add(
      this.#attributes.get(key)?.expression ?? this.#block.typeSpan,
      "Invalid rule",
      detail,
    );
  }
}
