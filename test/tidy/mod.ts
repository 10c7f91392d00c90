/** The rules of this project that no linter enforces. `checkTree` checks a set of sources against all of them. */
import { parseModule } from "#test/tools";
import { checkUniqueNames, checkUnusedExports } from "./export-rules.ts";
import type { Finding, SourceFile } from "./finding.ts";
import { checkCycles, checkUnused } from "./graph-rules.ts";
import {
  checkEntryPoints,
  checkFolderOrder,
  checkLayers,
  checkPackages,
  type FolderOrder,
  readFolderOrder,
} from "./import-rules.ts";
import { commentProse, documentProse } from "./prose.ts";
import { checkReferences, Places } from "./references.ts";
import { checkModuleState, checkNames, checkPurity, checkSize, checkTables } from "./source-rules.ts";
import { checkComparisons, checkFragments } from "./wording-rules.ts";

export type { Finding } from "./finding.ts";

/**
 * Checks the sources against all rules. `sources` maps the paths of TypeScript files, plain scripts (.cjs) and
 * documents (.md) to their contents. `paths` lists all files that a reference may name, and defaults to the paths of
 * `sources`.
 */
export function checkTree(sources: ReadonlyMap<string, string>, paths: Iterable<string> = sources.keys()): Finding[] {
  const parsed = [...sources]
    .filter(([path]) => !path.endsWith(".md"))
    .map(([path, text]): SourceFile => ({ path, text, parsed: parseModule(path, text) }));
  const files = parsed.filter(({ path }) => /\.tsx?$/.test(path));
  const order = folderOrder(sources);
  const perFile = files.flatMap((file) => [
    ...file.parsed.errors.map((message): Finding => ({ rule: "parse", path: file.path, line: 1, message })),
    ...checkEntryPoints(file),
    ...checkLayers(file, order),
    ...checkFolderOrder(file, order),
    ...checkPackages(file),
    ...checkPurity(file),
    ...checkModuleState(file),
    ...checkNames(file),
    ...checkTables(file),
    ...checkSize(file),
  ]);
  const graph = [checkCycles, checkUnused, checkUniqueNames, checkUnusedExports].flatMap((check) => check(files));
  return [...perFile, ...graph, ...checkProse(sources, parsed, paths)];
}

/** Checks the prose: the documents, and the comments of every source. */
function checkProse(
  sources: ReadonlyMap<string, string>,
  files: readonly SourceFile[],
  paths: Iterable<string>,
): Finding[] {
  const documents = new Map([...sources].filter(([path]) => path.endsWith(".md")));
  const places = new Places(paths, documents);
  const texts = [...[...documents].map(([path, text]) => documentProse(path, text)), ...files.flatMap(commentProse)];
  return texts.flatMap((prose) => [
    ...checkReferences(prose, places),
    ...checkFragments(prose),
    ...checkComparisons(prose),
  ]);
}

function folderOrder(sources: ReadonlyMap<string, string>): FolderOrder {
  const readmes = [...sources].filter(([path]) => path.endsWith("/README.md"));
  return new Map(readmes.map(([path, text]) => [path.slice(0, -"/README.md".length), readFolderOrder(text)]));
}
