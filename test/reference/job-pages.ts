import { type BlockSpec, canonicalise, jobBlock, type NestedSpec } from "#core/jobspec";
import type { JobDraft } from "#core/model";
import { emptyDraft, type FieldType } from "#core/schema";
import { formatDuration } from "#core/values";
import { jobMeanings } from "./job-meanings.ts";
import { code, Glossary, page, type Pages, section, table } from "./markdown.ts";
import { progressiveMeanings } from "./progressive-meanings.ts";
import { serviceMeanings } from "./service-meanings.ts";

type Draft = Readonly<Record<string, unknown>>;
type Inner = Extract<NestedSpec, { spec: BlockSpec }>;
/** The blocks that lead from `job` to a block. */
type Way = readonly (readonly [name: string, nested: Inner])[];

interface Block {
  /** The name of the block. If another block has the same name, the name of the parent is added as a prefix. */
  name: string;
  readonly spec: BlockSpec;
  readonly ways: Way[];
}

const scalarTypes: Partial<Record<FieldType["kind"], string>> = { text: "string", int: "number", float: "number" };
const freeTypes = { texts: "map of strings", textLists: "map of lists of strings", free: "map" };
const INTRODUCTION = `A job file describes one job in HCL. [Job files](../../jobs.md) explains variables and functions, and
[drivers](../../drivers.md) the \`config\` of each driver. A duration is a string such as \`"1m30s"\`. The defaults are those of a service job.`;

export function jobPages(): Pages {
  const blocks = allBlocks();
  const glossary = new Glossary("test/reference/job-meanings.ts", {
    ...jobMeanings,
    ...serviceMeanings,
    ...progressiveMeanings,
  });
  const sorted = [...blocks.values()].sort((left, right) => (left.name < right.name ? -1 : 1));
  const pages: Pages = new Map(sorted.map((block) => [`job/${block.name}.md`, pageOf(block, blocks, glossary)]));
  const rows = sorted.map((block) => [linkTo(block), glossary.of(block.name)[0]]);
  glossary.checkComplete();
  return pages.set("job/README.md", page("Blocks of a job file", INTRODUCTION, table(["Block", "Meaning"], rows)));
}

function allBlocks(): Map<BlockSpec, Block> {
  const blocks = new Map<BlockSpec, Block>();
  const queue: (readonly [BlockSpec, Way])[] = [[jobBlock, []]];
  for (const [spec, way] of queue) {
    const block = blocks.get(spec) ?? { name: way.at(-1)?.[0] ?? "job", spec, ways: [] };
    blocks.set(spec, block);
    block.ways.push(way);
    for (const [name, nested] of spec.blocks) if ("spec" in nested) queue.push([nested.spec, [...way, [name, nested]]]);
  }
  const taken = new Set<string>();
  for (const block of blocks.values()) {
    if (taken.has(block.name)) block.name = `${block.ways[0]?.at(-2)?.[0]}-${block.name}`;
    taken.add(block.name);
  }
  return blocks;
}

function pageOf(block: Block, blocks: ReadonlyMap<BlockSpec, Block>, glossary: Glossary): string {
  const { name, spec, ways } = block;
  const parents = new Set(
    ways.filter((way) => way.length > 0).map((way) => blocks.get(way.at(-2)?.[1].spec ?? jobBlock) as Block),
  );
  const drafts = ways.filter((way) => way.every(([, { extra }]) => !extra)).map(completedDraft);
  const attributes = [...spec.attributes].map(([key, { type, field = "" }]) => {
    const [meaning, stated] = glossary.of(`${name}.${key}`);
    const found = drafts.map((draft) => defaultText(draft[field], type)).find((text) => text !== "");
    return [code(key), typeText(type), spec.required.includes(key) ? "required" : (stated ?? found ?? ""), meaning];
  });
  const maps = [...spec.blocks].flatMap(([key, nested]) =>
    "spec" in nested ? [] : [[code(key), freeTypes[nested.as], "", glossary.of(`${name}.${key}`)[0]]],
  );
  const inner = [...spec.blocks].flatMap(([key, nested]) => {
    const child = "spec" in nested ? blocks.get(nested.spec) : undefined;
    return child ? [[linkTo(child, key), nested.as === "one" ? "once" : "repeatedly", glossary.of(child.name)[0]]] : [];
  });
  return page(
    `The ${code(name.replace(/.*-/, ""))} block`,
    glossary.of(name)[0],
    [
      parents.size > 0 ? `It can be written in ${[...parents].map((parent) => linkTo(parent)).join(", ")}.` : "",
      spec.label ? `It has a label, which is its ${spec.label.name}.` : "",
    ]
      .join(" ")
      .trim(),
    section("Arguments", table(["Name", "Type", "Default", "Meaning"], [...attributes, ...maps])),
    section("Blocks", table(["Name", "May occur", "Meaning"], inner)),
  );
}

function linkTo({ name }: Block, text = name.replace("-", " > ")): string {
  return `[${code(text)}](${name}.md)`;
}

/** Returns what an empty block becomes when the parser and the server have filled in their defaults. */
function completedDraft(way: Way): Draft {
  let draft = canonicalise(draftWith(jobBlock, way) as unknown as JobDraft) as unknown as Draft;
  for (const [, { field, as }] of way)
    draft = ((as === "one" ? draft[field] : Object.values(draft[field] ?? {})[0]) ?? {}) as Draft;
  return draft;
}

function draftWith(spec: BlockSpec, [first, ...rest]: Way): Draft {
  const draft = { ...(emptyDraft(spec.noun) as Draft) };
  if (first) {
    const [, { field, as, spec: inner }] = first;
    const child = draftWith(inner, rest);
    draft[field] = as === "one" ? child : as === "list" ? [child] : { label: child };
  }
  return spec.finish?.(draft, {}, () => undefined, "") ?? draft;
}

function defaultText(value: unknown, { kind }: FieldType): string {
  if (kind === "bool") return code(String(value === true));
  if (typeof value === "string") return value === "" ? "" : code(JSON.stringify(value));
  if (typeof value !== "number" || value === 0) return "";
  return code(kind === "duration" ? `"${formatDuration(value).replace(/(?<=[hm])(?:0m)?0s$/, "")}"` : String(value));
}

function typeText(type: FieldType): string {
  return "of" in type ? `${type.kind} of ${typeText(type.of)}s` : (scalarTypes[type.kind] ?? type.kind);
}
