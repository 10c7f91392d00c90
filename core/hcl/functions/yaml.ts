import { type Alias, isAlias, isScalar, isSeq, type Node } from "yaml";
import type { Budget } from "../budget.ts";
import { limits } from "../limits.ts";
import { FunctionFault, type HclFunction } from "../scope.ts";
import { nullValue, objectValue, sortedEntries, stringValue, tupleValue, type Value } from "../value.ts";
import { aString, define, nullable, textOf } from "./define.ts";
import { encodeJsonValue } from "./json-functions.ts";
import { parseYamlDocument } from "./yaml-document.ts";
import { quotedScalar, readScalar, tagOf, unsupportedTag } from "./yaml-scalars.ts";

/** Converts the nodes of a parsed YAML document to HCL values. It resolves aliases and merge keys (`<<`). */
class YamlReader {
  readonly #budget: Budget;
  readonly #anchors = new Map<string, Node>();
  readonly #anchoredNodes = new Set<Node>();
  readonly #targets = new Map<Alias, Node>();
  #depth = 0;

  constructor(budget: Budget) {
    this.#budget = budget;
  }

  value(node: Node | null): Value {
    this.#budget.step();
    if (this.#depth > limits.nesting) throw new FunctionFault("the YAML is nested too deeply", 0);
    this.#depth += 1;
    const value = this.read(node);
    this.#depth -= 1;
    return value;
  }

  private read(node: Node | null): Value {
    if (node === null) return nullValue;
    if (isAlias(node)) return this.value(this.targetOf(node));
    this.noteAnchor(node);
    if (isScalar(node)) return readScalar(node, this.#budget);
    if (node.tag !== undefined && tagOf(node) !== (isSeq(node) ? "!!seq" : "!!map")) throw unsupportedTag(node);
    if (isSeq(node)) return tupleValue(node.items.map((item) => this.value(item as Node | null)));
    const entries = new Map<string, Value>();
    for (const { key, value } of node.items) this.pair(entries, this.value(key as Node | null), value as Node | null);
    return objectValue(entries);
  }

  /**
   * Records the anchor of a node on the first visit only. A node that is read again through an alias must not replace a
   * later anchor of the same name.
   */
  private noteAnchor(node: Node): void {
    if (node.anchor === undefined || this.#anchoredNodes.has(node)) return;
    this.#anchoredNodes.add(node);
    this.#anchors.set(node.anchor, node);
  }

  /**
   * Returns the node that an alias refers to. The `yaml` package has `resolve` for this, but that walks the whole
   * document for each alias.
   */
  private targetOf(alias: Alias): Node {
    const target = this.#targets.get(alias) ?? this.#anchors.get(alias.source);
    if (target === undefined) throw new FunctionFault(`unknown alias "${alias.source}"`, 0);
    this.#targets.set(alias, target);
    return target;
  }

  private pair(entries: Map<string, Value>, key: Value, node: Node | null): void {
    if (key.kind === "null" || "items" in key || "entries" in key)
      throw new FunctionFault("a key must be a string, a number or a bool", 0);
    const name = key.kind === "string" ? key.value : encodeJsonValue(key);
    const value = this.value(node);
    if (name !== "<<") entries.set(name, value);
    else for (const map of "items" in value ? value.items : [value]) this.merge(entries, map);
  }

  private merge(entries: Map<string, Value>, map: Value): void {
    if (!("entries" in map)) throw new FunctionFault('the value of "<<" must be a map or a list of maps', 0);
    this.#budget.step(map.entries.size);
    for (const [name, item] of map.entries) if (!entries.has(name)) entries.set(name, item);
  }
}

/**
 * The budget steps charged for each character of YAML. The parser creates several objects per significant character.
 */
const STEPS_PER_CHARACTER = 12;

function decodeYaml(text: string, budget: Budget): Value {
  budget.step(text.length * STEPS_PER_CHARACTER);
  return new YamlReader(budget).value(parseYamlDocument(text).contents);
}

/** Matches strings that cannot be block scalars, because a character needs an escape or a line ends with a space. */
const needsQuotes = /[^\n -~\u00a0-\u2027\u202a-\ud7ff\ue000-\ufefe\uff00-\ufffd]| \n| $/;

/**
 * Writes YAML in block style. Keys and strings are quoted, and a list is indented like its key. Each piece is counted
 * against the budget before it is created.
 */
class YamlWriter {
  readonly #budget: Budget;

  constructor(budget: Budget) {
    this.#budget = budget;
  }

  text(value: Value, indent: string): string {
    this.#budget.text(indent.length);
    if ("items" in value && value.items.length > 0)
      return value.items.map((item) => `${indent}- ${this.nested(item, `${indent}  `)}`).join("");
    if ("entries" in value && value.entries.size > 0)
      return sortedEntries(value)
        .map(([key, item]) => `${indent}${quotedScalar(key, this.#budget)}:${this.member(item, indent)}`)
        .join("");
    return `${indent}${this.scalar(value, indent.slice(2))}\n`;
  }

  /** Writes an item of a list. It begins on the same line as its dash. */
  private nested(value: Value, indent: string): string {
    return this.text(value, indent).slice(indent.length);
  }

  private member(value: Value, indent: string): string {
    if ("items" in value && value.items.length > 0) return `\n${this.text(value, indent)}`;
    if ("entries" in value && value.entries.size > 0) return `\n${this.text(value, `${indent}  `)}`;
    return ` ${this.scalar(value, indent)}\n`;
  }

  private scalar(value: Value, indent: string): string {
    if (value.kind !== "string") return encodeJsonValue(value);
    if (!value.value.includes("\n") || needsQuotes.test(value.value)) return quotedScalar(value.value, this.#budget);
    const marker = blockHeader(value.value);
    const lines = value.value.replace(/\n$/, "").split("\n");
    this.#budget.text(value.value.length + lines.length * (indent.length + 2));
    return `${marker}\n${lines.map((line) => (line === "" ? "" : `${indent}  ${line}`)).join("\n")}`;
  }
}

/**
 * Returns the header of a block scalar, such as `|2-`. The digit states the indentation if the first line does not show
 * it. A `-` strips the final line break, and a `+` keeps all trailing line breaks.
 */
function blockHeader(text: string): string {
  const start = /^[ \n]/.test(text) ? "|2" : "|";
  if (!text.endsWith("\n")) return `${start}-`;
  return text === "\n" || text.endsWith("\n\n") ? `${start}+` : start;
}

/** Encodes a value as YAML. As in Nomad, a document that is just an unquoted scalar gets the end marker `...`. */
function encodeYaml(value: Value, budget: Budget): string {
  const isPlain = value.kind === "number" || value.kind === "bool" || value.kind === "null";
  return new YamlWriter(budget).text(value, "") + (isPlain ? "...\n" : "");
}

export const yamlFunctions: ReadonlyMap<string, HclFunction> = new Map<string, HclFunction>([
  ["yamldecode", define([aString("src")], ([text], budget) => decodeYaml(textOf(text), budget))],
  ["yamlencode", define([nullable("value")], ([value], budget) => stringValue(encodeYaml(value as Value, budget)))],
]);
