import {
  type Attribute,
  attributesOf,
  type Block,
  type Body,
  type BodyContext,
  type BodySchema,
  contentOf,
  type Diagnostic,
  Diagnostics,
  emptyScope,
  Evaluator,
  hasErrors,
  parseHcl1,
  type Plain,
  plainValue,
  type Span,
} from "#core/hcl";
import { parseBytes, parseCoreList, parseDuration } from "#core/values";
import type { Key, Keys, Tree } from "./key.ts";
import { agentKeys } from "./keys.ts";
import { mergeLabelled } from "./merge.ts";
import { pluginConfig } from "./plugin-config.ts";

/** A key that was set, and where. The agent needs the location to warn about keys without an effect. */
export interface SetKey {
  readonly path: string;
  readonly file: string;
  readonly line: number;
}

export interface ConfigFile {
  readonly tree: Tree;
  readonly keys: readonly SetKey[];
  readonly diagnostics: readonly Diagnostic[];
}

/** Reads one configuration file and reports all of its problems. */
export function readConfigFile(text: string, file: string): ConfigFile {
  const parsed = parseHcl1(text, file);
  if (hasErrors(parsed.diagnostics)) return { tree: {}, keys: [], diagnostics: parsed.diagnostics };
  const diagnostics = new Diagnostics(parsed.source);
  const reader = new Reader({ source: parsed.source, diagnostics });
  const tree = reader.block(parsed.body, agentKeys, "");
  return { tree, keys: reader.keys, diagnostics: [...parsed.diagnostics, ...diagnostics.sorted()] };
}

/** Every fingerprinter always runs, so these names in `client.options` have no effect. */
const INERT_OPTION = /^fingerprint\.(?:allow|deny|white|black)list$/;

class Reader {
  readonly keys: SetKey[] = [];
  readonly #context: BodyContext;
  readonly #evaluator: Evaluator;

  constructor(context: BodyContext) {
    this.#context = context;
    this.#evaluator = new Evaluator(context.source, { diagnostics: context.diagnostics });
  }

  block(body: Body, keys: Keys, path: string): Tree {
    const content = contentOf(body, schemaOf(keys), this.#context);
    const tree: Record<string, unknown> = {};
    for (const [name, attribute] of content.attributes) {
      const value = this.#attribute(attribute, keys[name] as Key, path + name);
      if (value !== undefined) tree[name] = value;
      this.#noteOptions(path + name, value, attribute.nameSpan);
    }
    for (const block of content.blocks) {
      this.#take(tree, block, keys[block.type] as Key, path + block.type);
      this.#noteOptions(path + block.type, tree[block.type], block.typeSpan);
    }
    return tree;
  }

  #take(tree: Record<string, unknown>, block: Block, key: Key, path: string): void {
    if (key.kind === "block") {
      tree[block.type] = { ...(tree[block.type] as Tree | undefined), ...this.block(block.body, key.keys, `${path}.`) };
      return;
    }
    if (key.kind === "named") {
      const settings = this.block(block.body, key.keys, `${path}.`);
      const named = { [(settings["name"] as string | undefined) || "default"]: settings };
      tree[block.type] = mergeLabelled((tree[block.type] as Tree | undefined) ?? {}, named, key.keys);
      return;
    }
    const label = block.labels[0]?.value ?? "";
    this.#note(key.kind === "labelled" ? `${path} ${JSON.stringify(label)}` : path, block.typeSpan);
    if (key.kind === "labelled") {
      tree[block.type] = {
        ...(tree[block.type] as Tree | undefined),
        [label]: this.block(block.body, key.keys, `${path}.`),
      };
    } else tree[block.type] = path === "plugin.config" ? pluginConfig(block.body) : this.#free(block.body);
  }

  /** Reads a body with keys that Drover does not know. */
  #free(body: Body): Tree {
    const attributes = [...attributesOf(body, this.#context).values()];
    return Object.fromEntries(attributes.map((attribute) => [attribute.name, this.#value(attribute)]));
  }

  #attribute(attribute: Attribute, key: Key, path: string): unknown {
    this.#note(path, attribute.nameSpan);
    return this.#convert(this.#value(attribute), key, attribute, path);
  }

  #value(attribute: Attribute): Plain {
    return plainValue(this.#evaluator.evaluate(attribute.expression, emptyScope));
  }

  /** Converts a value to the type of its key. Older files write numbers and booleans as strings, which is allowed. */
  #convert(value: Plain, key: Key, attribute: Attribute, path: string): unknown {
    switch (key.kind) {
      case "text":
        return typeof value === "string" || typeof value === "number"
          ? String(value)
          : this.#refuse(attribute, path, "a string");
      case "choice":
        return (
          key.choices.find((choice) => choice === value) ?? this.#refuse(attribute, path, key.choices.join(" or "))
        );
      case "bool":
        if (value === true || value === "true" || value === "1") return true;
        return value === false || value === "false" || value === "0"
          ? false
          : this.#refuse(attribute, path, "true or false");
      case "int":
      case "float":
        return this.#number(value, key.kind, attribute, path);
      case "duration":
        return this.#duration(value, attribute, path);
      case "bytes":
        return (
          parseBytes(typeof value === "string" || typeof value === "number" ? String(value) : "?") ??
          this.#refuse(attribute, path, 'a size such as "100MB"')
        );
      case "cores":
        return (
          parseCoreList(typeof value === "string" || typeof value === "number" ? String(value) : "?") ??
          this.#refuse(attribute, path, 'a list of processor cores such as "0,2-4"')
        );
      case "list":
        return Array.isArray(value) && value.every((item) => typeof item === "string")
          ? value
          : this.#refuse(attribute, path, "a list of strings");
      case "map":
        return this.#map(value, attribute, path);
      default:
        return value;
    }
  }

  #number(value: Plain, kind: "int" | "float", attribute: Attribute, path: string): unknown {
    const number = typeof value === "string" && value.trim() !== "" ? Number(value) : value;
    const isFine =
      typeof number === "number" && (kind === "float" ? Number.isFinite(number) : Number.isSafeInteger(number));
    return isFine ? number : this.#refuse(attribute, path, kind === "int" ? "a whole number" : "a number");
  }

  #duration(value: Plain, attribute: Attribute, path: string): unknown {
    const nanoseconds = typeof value === "string" ? parseDuration(value) : value;
    return typeof nanoseconds === "number"
      ? nanoseconds / 1e6
      : this.#refuse(attribute, path, 'a duration such as "30s"');
  }

  #map(value: Plain, attribute: Attribute, path: string): unknown {
    if (value === null || typeof value !== "object" || Array.isArray(value))
      return this.#refuse(attribute, path, "names and strings");
    return Object.fromEntries(
      Object.entries(value).map(([name, item]) => [name, typeof item === "string" ? item : String(item as number)]),
    );
  }

  #refuse(attribute: Attribute, path: string, wanted: string): undefined {
    this.#context.diagnostics.add(attribute.expression, "Invalid value", `${path} must be ${wanted}.`);
    return undefined;
  }

  #noteOptions(path: string, options: unknown, span: Span): void {
    if (path !== "client.options") return;
    for (const name of Object.keys(options ?? {})) if (INERT_OPTION.test(name)) this.#note(`${path}["${name}"]`, span);
  }

  #note(path: string, span: Span): void {
    const { source } = this.#context;
    const { file, start } = source.range(span);
    this.keys.push({ path, file, line: start.line });
  }
}

function schemaOf(keys: Keys): BodySchema {
  const entries = Object.entries(keys);
  const isBlock = ([, key]: [string, Key]): boolean => "keys" in key || key.kind === "any";
  const attributes = entries.filter((entry) => !isBlock(entry)).map(([name]) => name);
  const blocks = entries
    .filter(isBlock)
    .map(([name, key]): [string, readonly string[]] => [name, key.kind === "labelled" ? ["name"] : []]);
  return { attributes: new Set(attributes), blocks: new Map(blocks) };
}
