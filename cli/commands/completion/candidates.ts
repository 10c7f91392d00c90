import { readFileSync } from "node:fs";
import type { Context } from "#cli/shell";

interface Entry {
  readonly path: string;
  readonly usage: string;
  readonly flags: readonly string[];
}

/** The time limit for a search, which keeps the shell from hanging if the agent does not answer. */
const SEARCH_MS = 1500;
/** Maps the name of an argument in a command's usage line to the context in which the search API looks for it. */
const SEARCHED: readonly (readonly [argument: RegExp, context: string])[] = [
  [/^(?:parameterized )?job\b|^identifier/, "jobs"],
  [/^alloc/, "allocs"],
  [/^node.pool|^pool/, "node_pools"],
  [/^node/, "nodes"],
  [/^eval/, "evals"],
  [/^deployment/, "deployment"],
  [/^namespace/, "namespaces"],
];

/** Returns the words that may complete the end of a command line. If there are none, the shell offers files. */
export async function candidates(context: Context, line: string): Promise<string[]> {
  const words = line.trimStart().split(/\s+/).slice(1);
  const begun = words.pop() ?? "";
  const commands = readCommands();
  const start = words.map((word) => `${word} `).join("");
  const next = [...commands].flatMap(([name, { path }]) => {
    const isOldName = name !== path && name.includes("-");
    return name.startsWith(start) && !isOldName ? name.slice(start.length).split(" ", 1) : [];
  });
  const length = words.findLastIndex((_, at) => commands.has(words.slice(0, at + 1).join(" "))) + 1;
  const command = commands.get(words.slice(0, length).join(" "));
  const own = command ? await argumentsOf(context, command, words.slice(length), begun) : [];
  return [...new Set([...next, ...own])].filter((word) => word.startsWith(begun)).toSorted();
}

function readCommands(): ReadonlyMap<string, Entry> {
  const text = readFileSync(new URL("../../../commands.json", import.meta.url), "utf8");
  return new Map(Object.entries((JSON.parse(text) as { commands: Record<string, Entry> }).commands));
}

async function argumentsOf(
  context: Context,
  { path, usage, flags }: Entry,
  words: readonly string[],
  begun: string,
): Promise<string[]> {
  const isValue = (at: number): boolean =>
    flags.includes(`${words[at - 1]?.replace(/^--?/, "")}=`) && words[at - 1]?.[0] === "-";
  if (isValue(words.length)) return [];
  if (begun.startsWith("-")) return [...flags, "help"].map((flag) => `-${flag.replace("=", "")}`);
  if (words.some((word, at) => !word.startsWith("-") && !isValue(at))) return [];
  const argument = /<([^>]*)>/.exec(usage)?.[1] ?? "";
  const isVariable = path.startsWith("var ") && argument === "path";
  const kind = isVariable ? "vars" : SEARCHED.find(([name]) => name.test(argument))?.[1];
  const namespace = / --?namespace[ =](\S+)/.exec(` ${words.join(" ")}`)?.[1];
  return kind === undefined ? [] : search(context, kind, begun, namespace);
}

async function search(
  { api }: Context,
  kind: string,
  prefix: string,
  namespace: string | undefined,
): Promise<string[]> {
  const giveUp = setTimeout(() => process.exit(0), SEARCH_MS);
  const body = JSON.stringify({ Prefix: prefix, Context: kind });
  const answer = await api.call("search.prefix", { query: { namespace }, body });
  clearTimeout(giveUp);
  if (!answer.ok) return [];
  const ids = (JSON.parse(answer.value.body) as { Matches: Record<string, string[] | null> }).Matches[kind] ?? [];
  // The shell inserts a word as it is, so an id with special characters could add commands to the line.
  return ids.filter((id) => /^[\w./~-]+$/.test(id));
}
