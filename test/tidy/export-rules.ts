import type { SyntaxNode } from "#test/tools";
import { type Finding, finding, type SourceFile } from "./finding.ts";
import { resolveImport } from "./graph-rules.ts";
import { coreLayers } from "./layers.ts";
import { homeOf } from "./places.ts";
import { walk } from "./syntax.ts";

/** These exports count as used, because the plain script `bin/drover` imports them from the built modules. */
const usedByScripts = new Set(["cli/shell/mod.ts runProcess"]);

const moduleEntry = /^core\/[^/]+\/mod\.ts$/;

/** Refuses a name that two modules of core export, because a reader could not tell which of them is meant. */
export function checkUniqueNames(files: readonly SourceFile[]): Finding[] {
  const rank = Object.keys(coreLayers);
  const rankOf = (file: SourceFile): number => rank.indexOf(file.path.split("/")[1] as string);
  const owners = new Map<string, string>();
  const findings: Finding[] = [];
  for (const file of files.filter(({ path }) => moduleEntry.test(path)).toSorted((a, b) => rankOf(a) - rankOf(b))) {
    const own = file.parsed.exports.filter(({ from }) => from?.startsWith("#") !== true);
    for (const { name, start } of new Map(own.map((entry) => [entry.name, entry])).values()) {
      const owner = owners.get(name);
      if (owner === undefined) owners.set(name, file.path);
      else findings.push(finding("unique-name", file, start, `${owner} exports another ${name}; rename one of them`));
    }
  }
  return findings;
}

/**
 * Refuses names that a mod.ts exports and no other file imports, and exported declarations that nothing uses at all. The rule
 * leaves out `core/model`, which declares all nouns of the API.
 */
export function checkUnusedExports(files: readonly SourceFile[]): Finding[] {
  const used = new Set([
    ...usedByScripts,
    ...files.flatMap((file) =>
      file.parsed.imports.flatMap(({ name, names }) => names.map((one) => `${resolveImport(file.path, name)} ${one}`)),
    ),
  ]);
  return files.filter(isOffering).flatMap((file) => {
    if (used.has(`${file.path} *`)) return [];
    return file.parsed.exports
      .filter(({ name, from }) => !used.has(`${file.path} ${name}`) && (from !== undefined || isIdle(file, name)))
      .map(({ name, start }) => finding("unused-export", file, start, `nothing uses ${name}`));
  });
}

function isOffering({ path }: SourceFile): boolean {
  const home = homeOf(path);
  return (
    home !== undefined &&
    !home.isTest &&
    home.module !== "core/model" &&
    !/^cli\/commands\/[^/]+\/[^/]+\.ts$/.test(path)
  );
}

/** Whether a file declares a name and never uses it. This is always false for a mod.ts. */
function isIdle(file: SourceFile, name: string): boolean {
  if (file.path.endsWith("/mod.ts")) return false;
  const declarations = file.parsed.exports.filter((entry) => entry.name === name).length;
  let mentions = 0;
  const count = (node: SyntaxNode): void => {
    if (/^(?:JSX)?Identifier$/.test(node.type) && node["name"] === name) mentions++;
  };
  for (const statement of file.parsed.body) walk(statement, count);
  return mentions <= declarations;
}
