import { agentKeys, inertKeys, type Key, type Keys } from "#core/config";
import { configMeanings } from "./config-meanings.ts";
import { code, Glossary, page, type Pages, section, table } from "./markdown.ts";

const types: Readonly<Record<Key["kind"], string>> = {
  text: "string",
  choice: "string",
  bool: "bool",
  int: "number",
  float: "number",
  duration: "duration",
  bytes: "size",
  cores: "list of cores",
  list: "list of strings",
  map: "map of strings",
  any: "block",
  block: "block",
  labelled: "block with a label",
  named: "block",
};
const INTRODUCTION = `\`drover agent -config PATH\` reads a file in HCL or JSON, or all such files in a folder. Later files override earlier
ones, and options of the command override both. A duration is a string such as \`"1m30s"\`, a size one such as \`"100MB"\`, and a list of
cores one such as \`"0,2-4"\`.`;

export function configPages(): Pages {
  const glossary = new Glossary("test/reference/config-meanings.ts", configMeanings);
  const blocks = blocksIn(agentKeys, "").filter(([path, keys]) => hasEffect(path, { kind: "block", keys }));
  const pages: Pages = new Map();
  for (const [path, keys] of blocks)
    pages.set(`configuration/${path}.md`, page(`The ${code(path)} block`, ...partsOf(path, keys, glossary)));
  const rows = blocks.map(([path]) => [`[${code(path)}](${path}.md)`, glossary.of(path)[0]]);
  const index = [
    section("Blocks", table(["Block", "Meaning"], rows)),
    section("Keys outside of blocks", keysOf("", agentKeys, glossary)),
  ];
  glossary.checkComplete();
  return pages.set("configuration/README.md", page("The configuration of an agent", INTRODUCTION, ...index));
}

function partsOf(path: string, keys: Keys, glossary: Glossary): string[] {
  const inner = blocksIn(keys, `${path}.`).filter(([each, own]) => hasEffect(each, { kind: "block", keys: own }));
  const sections = inner.map(([each, own]) => section(code(each), partsOf(each, own, glossary).join("\n\n")));
  return [glossary.of(path)[0], keysOf(`${path}.`, keys, glossary), ...sections].filter((part) => part !== "");
}

/** Describes the keys that have an effect, and names the others. */
function keysOf(prefix: string, keys: Keys, glossary: Glossary): string {
  const entries = Object.entries(keys);
  const rows = entries
    .filter(([name, key]) => !("keys" in key) && hasEffect(prefix + name, key))
    .map(([name, key]) => {
      const [meaning, byDefault = ""] = glossary.of(prefix + name);
      return [
        code(name),
        key.kind === "choice" ? key.choices.map(code).join(" or ") : types[key.kind],
        byDefault,
        meaning,
      ];
    });
  const inert = entries
    .filter(([name, key]) => !hasEffect(prefix + name, key))
    .flatMap(([name, key]) => namesIn(name, key));
  const outcome =
    prefix === "tls." ? "keep an agent with TLS from starting" : "are accepted with a warning, but have no effect";
  const note = `These keys of Nomad ${outcome} in this version: ${inert.map(code).join(", ")}.`;
  return [table(["Key", "Type", "Default", "Meaning"], rows), inert.length > 0 ? note : ""].join("\n\n").trim();
}

function blocksIn(keys: Keys, prefix: string): (readonly [path: string, keys: Keys])[] {
  return Object.entries(keys).flatMap(([name, key]) => ("keys" in key ? [[prefix + name, key.keys] as const] : []));
}

function namesIn(path: string, key: Key): string[] {
  return "keys" in key
    ? Object.entries(key.keys).flatMap(([name, inner]) => namesIn(`${path}.${name}`, inner))
    : [path];
}

function hasEffect(path: string, key: Key): boolean {
  return namesIn(path, key).some((each) => inertKeys([{ path: each, file: "", line: 0 }]).length === 0);
}
