import type { Prng } from "#core/base";
import { type BlockSpec, jobBlock, type NestedSpec } from "#core/jobspec";
import type { FieldType } from "#core/schema";
import { calls } from "./job-calls.ts";
import { type Choices, type Recipe, recipesFor, type Variant } from "./job-recipes.ts";
import { jsonText, nativeText, pick, type Term, type Tree } from "./job-syntax.ts";

const cookbooks = ["service", "service", "batch", "system", "sysbatch"].flatMap((type) =>
  (["nomad", "consul", "connect"] as const).map((services) => recipesFor({ type, services })),
);
cookbooks.push(recipesFor({ type: "service", services: "connect", isProgressive: true }));

const texts = [
  "",
  "a",
  "two  words",
  'a "b" \\ = {',
  "größe 🙂",
  "# // /*",
  "$${kept}",
  "${node.class}",
  "  a  = 1\n    b\n",
];
const operands: Readonly<Record<string, readonly string[]>> = {
  TEXT: [
    '"a b"',
    '" Größe\\n"',
    "var.text",
    "local.text",
    '"%{ if var.number>4 }a%{ else ~} b%{ endif }"',
    '(!true?"a":"b")',
  ],
  NUMBER: ["2", "7", "var.number", "( 1+2*3 )", "(5 - -1)"],
  LIST: ['["b","a" , ]', "[var.text]", '[for i,v in ["x","y"]:"${ i }${v}" if i>=0]', '([{a="z"}][*].a)'],
};

/** Blocks with many members. Each of their members is chosen less often, which keeps the jobs small. */
const wideBlocks = new Set(["job", "group", "task"]);

/** Writes valid job files by walking the schema, so that new arguments and blocks are covered without a change here. */
export class JobGenerator {
  /** The members of each block that have been written so far. The generator prefers members that are still missing. */
  readonly written = new Map<BlockSpec, Set<string>>();
  readonly #random: Prng;
  #recipes: ReadonlyMap<string, Recipe> = new Map();
  #serial = 0;
  #callCount = 0;
  #hasCostlyCall = false;

  constructor(random: Prng) {
    this.#random = random;
  }

  file(): string {
    const random = this.#random;
    this.#recipes = pick(random, cookbooks);
    this.#serial = 0;
    this.#hasCostlyCall = false;
    const blocks: Tree[] = [
      { type: "variable", label: "text", attributes: [["default", pick(random, ["a", "B c"])]], blocks: [] },
      { type: "variables", attributes: [["number", 2 + random.below(8)]], blocks: [] },
      { type: "locals", attributes: [["text", "${var.text}-${var.number}"]], blocks: [] },
      this.#block("job", jobBlock, []),
    ];
    return random.below(4) === 0 ? jsonText(blocks) : nativeText(blocks, random);
  }

  /** Generates a block. `parents` lists the enclosing blocks, innermost first, with the members generated so far. */
  #block(type: string, spec: BlockSpec, parents: readonly Tree[]): Tree {
    const tree: Tree = { type, label: spec.label && this.#label(type, parents), attributes: [], blocks: [] };
    const written = this.written.get(spec) ?? new Set();
    this.written.set(spec, written);
    const rules = this.#rules(type, parents);
    const isChosen = (name: string): boolean => {
      const rule = rules.get(name);
      if (rule?.choices.length === 0) return false;
      return rule?.isRequired === true || !written.has(name) || this.#random.below(wideBlocks.has(type) ? 14 : 4) === 0;
    };
    for (const [name, attribute] of spec.attributes) {
      if (!isChosen(name)) continue;
      written.add(name);
      tree.attributes.push([name, this.#chosen(rules.get(name)?.choices) ?? this.#value(attribute.type)]);
    }
    for (const [name, nested] of inOrder(spec)) {
      if (!isChosen(name)) continue;
      written.add(name);
      const count = Number(this.#chosen(rules.get(name)?.choices ?? (nested.as === "list" ? [1, 1, 2] : [1])));
      for (let made = 0; made < count; made++) tree.blocks.push(this.#nested(name, nested, [tree, ...parents]));
    }
    return tree;
  }

  #label(type: string, [parent]: readonly Tree[]): string {
    if (type === "task" && parent?.type === "group" && !child(parent, "task")) return "main";
    if (type === "webhook") return `https://hooks.example/${this.#serial++}`;
    return type === "scaling" ? "cpu" : `${type}${this.#serial++}`;
  }

  #rules(type: string, parents: readonly Tree[]): ReadonlyMap<string, { choices: Choices; isRequired: boolean }> {
    const { common = {}, variants = [] } = this.#recipes.get(roleOf(type, parents)) ?? this.#recipes.get(type) ?? {};
    const variant = variants.length === 0 ? {} : pick(this.#random, variants);
    const entries = [
      ...variants.flatMap((other) => Object.keys(other).map((name): [string, Choices] => [name, []])),
      ...[common, variant, demandsOfGroup(type, parents)].flatMap((part) => Object.entries(part)),
    ];
    return new Map(
      entries.map(([name, choices]) => [name.replace("?", ""), { choices, isRequired: !name.endsWith("?") }]),
    );
  }

  #nested(type: string, nested: NestedSpec, parents: readonly Tree[]): Tree {
    if (!("spec" in nested)) return this.#map(type, nested.as);
    const tree = this.#block(type, nested.spec, parents);
    const mayRepeat = ["constraint", "affinity", "spread", "artifact", "link"].includes(type);
    if (!mayRepeat || this.#random.below(4) > 0) return tree;
    const each = { expression: `range(${1 + this.#random.below(2)})` };
    return { type: "dynamic", label: type, attributes: [["for_each", each]], blocks: [{ ...tree, type: "content" }] };
  }

  #map(type: string, as: "texts" | "textLists" | "free"): Tree {
    const value = (): Term => {
      if (type === "headers" && as === "texts") return "plain value";
      if (as === "texts") return this.#text();
      return as === "textLists" ? this.#some(() => this.#text()) : { expression: this.#call() };
    };
    const attributes = this.#some((): [string, Term] => [
      pick(this.#random, ["z", "Long_key", "a-"]) + this.#serial++,
      value(),
    ]);
    const blocks = as === "free" && this.#random.below(4) === 0 ? [this.#map("inner", as)] : [];
    return { type, attributes, blocks, isMap: blocks.length === 0 };
  }

  #chosen(choices: Choices | undefined): Term | undefined {
    const value = choices && pick(this.#random, choices);
    return typeof value === "string" ? value.replace("#", () => String(this.#serial++)) : value;
  }

  #value(type: FieldType): Term {
    switch (type.kind) {
      case "bool":
        return pick(this.#random, [true, false, "true", { expression: "var.number>=5&&!false" }]);
      case "int":
        return pick(this.#random, [0, 1, 20, "3", { expression: "var.number%3" }]);
      case "duration":
        return pick(this.#random, ["0s", "1.5s", "250ms", 1_000_000_001, "${var.number}s"]);
      case "list":
        return this.#some(() => this.#value(type.of));
      case "map":
        return { expression: "{a=var.text}" };
      default:
        return this.#text();
    }
  }

  #text(): Term {
    return this.#random.below(5) > 0 ? pick(this.#random, texts) : { expression: `jsonencode( ${this.#call()})` };
  }

  /** Returns a call of the next function. The functions take turns, so that even a short run calls all of them. */
  #call(): string {
    const call = calls[this.#callCount++ % calls.length] as string;
    // A file gets at most one costly call. Inside dynamic blocks, two would exceed the limit on evaluation steps.
    const isCostly = /^(?:bcrypt|rsadecrypt)\(/.test(call);
    if (isCostly && this.#hasCostlyCall) return this.#call();
    this.#hasCostlyCall ||= isCostly;
    return call.replace(/TEXT|NUMBER|LIST/g, (kind) => pick(this.#random, operands[kind] ?? []));
  }

  #some<T>(make: () => T): T[] {
    return Array.from({ length: this.#random.below(3) }, make);
  }
}

function child(tree: Tree | undefined, type: string): Tree | undefined {
  return tree?.blocks.find((block) => block.type === type);
}

/** Lists the nested blocks, beginning with those that decide what the others may contain. */
function inOrder(spec: BlockSpec): [string, NestedSpec][] {
  const rank = (name: string): number => (name === "volume" || name === "secret" || name === "connect" ? 0 : 1);
  return [...spec.blocks].sort(([left], [right]) => rank(left) - rank(right));
}

/** Returns the most specific key under which a block may have a recipe, such as `group.service`. */
function roleOf(type: string, [parent]: readonly Tree[]): string {
  if (type === "task" && child(parent, "task")) return "second task";
  if (type === "check" && child(child(parent, "connect"), "sidecar_service")) return "proxied check";
  return `${parent?.type ?? ""}.${type}`;
}

/**
 * Returns the rules that the enclosing group imposes on a block. A task can only mount a volume of its group, and
 * cannot have secrets if the group has some.
 */
function demandsOfGroup(type: string, parents: readonly Tree[]): Variant {
  const group = parents.find((parent) => parent.type === "group");
  const volume = child(group, "volume")?.label;
  if (type === "volume_mount") return { volume: [volume ?? ""] };
  return { volume_mount: volume === undefined ? [] : [1], ...(child(group, "secret") ? { secret: [] } : {}) };
}
