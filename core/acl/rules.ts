import { err, ok, ownMember, type Result } from "#core/base";
import {
  type Attribute,
  type Block,
  type Body,
  type BodyContent,
  type BodyContext,
  contentOf,
  type Diagnostic,
  diagnosticLine,
  Diagnostics,
  emptyScope,
  Evaluator,
  parseHcl1,
  type Plain,
  plainValue,
  type Span,
} from "#core/hcl";
import { DENY, type RuleKind, vocabularies, type Vocabulary } from "./capabilities.ts";

/** One block of a policy. */
export interface Rule {
  readonly kind: RuleKind;
  /** A name or a glob. It is empty in a rule for the whole region. */
  readonly label: string;
  readonly policy: string;
  /** The capabilities that the rule lists or that its `policy` stands for, plus all that these imply. */
  readonly capabilities: readonly string[];
  /** The rules for the variables of a namespace. */
  readonly paths: Rules;
}

export type Rules = readonly Rule[];

const topLevelKinds = (Object.keys(vocabularies) as RuleKind[]).filter((kind) => kind !== "path");

/** Reads the rules of a policy in HCL 1 or JSON. The message of a failure is Nomad's, and its hint names the line. */
export function parseRules(text: string): Result<Rules> {
  const { body, source, diagnostics } = parseHcl1(text, "rules");
  if (diagnostics[0]) return refuse(diagnostics[0], syntaxText(diagnostics[0]));
  const context = { source, diagnostics: new Diagnostics(source) };
  const rules = rulesIn(body, topLevelKinds, context);
  const [mistake] = context.diagnostics.sorted();
  return mistake ? refuse(mistake, mistake.compatible?.text ?? syntaxText(mistake)) : ok(rules);
}

function refuse(mistake: Diagnostic, message: string): Result<never> {
  return err("bad_request", message, { hint: diagnosticLine(mistake) });
}

function syntaxText({ compatible, range, detail }: Diagnostic): string {
  return `Failed to parse ACL Policy: ${compatible?.text ?? `At ${range?.start.line}:${range?.start.column}: ${detail}`}`;
}

function rulesIn(body: Body, kinds: readonly RuleKind[], context: BodyContext): Rules {
  const blocks = new Map(kinds.map((kind) => [kind, "label" in vocabularies[kind] ? ["name"] : []]));
  const schema = { attributes: new Set<string>(), blocks, optionalLabels: new Set(["namespace"]) };
  return contentOf(body, schema, context).blocks.map((block) => ruleOf(block, context));
}

function ruleOf(block: Block, context: BodyContext): Rule {
  const kind = block.type as RuleKind;
  const { attributes, blocks } = contentOfRule(kind, block.body, context);
  const written = {
    kind,
    // A namespace rule without a label must apply to `default` and to nothing else (CVE-2023-3072).
    label: block.labels[0]?.value ?? (kind === "namespace" ? "default" : ""),
    policy: valueOf(attributes.get("policy"), isText, "a string", context) ?? "",
    capabilities: valueOf(attributes.get("capabilities"), isTextList, "a list of strings", context) ?? [],
    paths: blocks.flatMap(({ body }) => rulesIn(body, ["path"], context)),
  };
  checkWords(written, (name) => attributes.get(name)?.expression ?? block.typeSpan, context);
  return { ...written, capabilities: expanded(written) };
}

function contentOfRule(kind: RuleKind, body: Body, context: BodyContext): BodyContent {
  const { policies, capabilities }: Vocabulary = vocabularies[kind];
  const attributes = new Set([...(policies ? ["policy"] : []), ...(capabilities ? ["capabilities"] : [])]);
  return contentOf(body, { attributes, blocks: new Map(kind === "namespace" ? [["variables", []]] : []) }, context);
}

const isText = (value: Plain): value is string => typeof value === "string";
const isTextList = (value: Plain): value is string[] => Array.isArray(value) && value.every(isText);

function valueOf<T extends Plain>(
  attribute: Attribute | undefined,
  fits: (value: Plain) => value is T,
  type: string,
  { source, diagnostics }: BodyContext,
): T | undefined {
  if (!attribute) return undefined;
  const value = plainValue(new Evaluator(source).evaluate(attribute.expression, emptyScope));
  if (fits(value)) return value;
  diagnostics.add(attribute.expression, "Incorrect type", `"${attribute.name}" must be ${type}.`);
  return undefined;
}

function checkWords(rule: Rule, spanOf: (field: string) => Span, { diagnostics }: BodyContext): void {
  const { label, policies = {}, capabilities = [] }: Vocabulary = vocabularies[rule.kind];
  const invalid = `Invalid ${rule.kind.replace("_", " ")}`;
  const report = (field: string, summary: string, detail: string, extra = {}): void =>
    diagnostics.add(spanOf(field), summary, detail, { ...extra, compatible: `${summary}: ${compatibleForm(rule)}` });
  if (label && !label.form.test(rule.label)) report("name", `${invalid} name`, label.advice);
  const levels = [...Object.keys(policies), DENY];
  const needsPolicy = !label && rule.capabilities.length === 0;
  if (rule.policy === "" ? needsPolicy : !levels.includes(rule.policy))
    report("policy", `${invalid} policy`, `"policy" must be one of ${levels.join(", ")}.`);
  const expected = [...capabilities, DENY];
  const unknown = rule.capabilities.find((word) => !expected.includes(word));
  if (unknown !== undefined)
    report("capabilities", `${invalid} capability '${unknown}'`, "docs/access-control.md lists the capabilities.", {
      unknown,
      expected,
    });
}

/** Formats a rule as Nomad's error messages show it. They print a namespace rule in Go syntax. */
function compatibleForm({ kind, label, policy, capabilities }: Rule): string {
  const quoted = (word: string): string => JSON.stringify(word);
  if (kind !== "namespace") return quoted(label || policy);
  const list = capabilities.length === 0 ? "(nil)" : `{${capabilities.map(quoted).join(", ")}}`;
  return `&acl.NamespacePolicy{Name:${quoted(label)}, Policy:${quoted(policy)}, Capabilities:[]string${list}, Variables:(*acl.VariablesPolicy)(nil)}`;
}

function expanded({ kind, policy, capabilities }: Rule): string[] {
  const { policies = {}, implied = {} }: Vocabulary = vocabularies[kind];
  const named = [...capabilities, ...(policy === DENY ? [DENY] : (ownMember(policies, policy) ?? []))];
  return [...new Set([...named, ...named.flatMap((word) => ownMember(implied, word) ?? [])])];
}
