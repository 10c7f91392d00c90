import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { checkTree } from "#test/tidy";
import { type Baseline, beyondBaseline, lowered } from "./baseline.ts";
import { allowedPackages, asyncCoreModules, coreLayers, surfaceModules } from "./layers.ts";
import { trackedFiles, trackedSources } from "./tracked-sources.ts";

/** Parsing the whole tree takes three seconds, and much longer on a busy machine. */
const TIMEOUT_MS = 180_000;
const baselinePath = join(import.meta.dirname, "baseline.json");

test("the whole tree follows Drover's own rules", { timeout: TIMEOUT_MS }, () => {
  const files = trackedFiles();
  const sources = trackedSources(files);
  expect(sources.size).toBeGreaterThan(10);
  const findings = checkTree(sources, files);
  const baseline = JSON.parse(readFileSync(baselinePath, "utf8")) as Baseline;
  if (process.env["DROVER_TIDY_BASELINE"] === "write")
    writeFileSync(baselinePath, `${JSON.stringify(lowered(baseline, findings), null, 2)}\n`);
  expect(
    beyondBaseline(findings, baseline).map((found) => `${found.path}:${found.line} ${found.rule}: ${found.message}`),
  ).toEqual([]);
});

test("the tables of layers.ts name only modules that exist", () => {
  const named = [
    ...Object.keys(coreLayers),
    ...Object.values(coreLayers).flat(),
    ...surfaceModules,
    ...asyncCoreModules,
  ];
  const modules = [...named.map((name) => `core/${name}`), ...Object.keys(allowedPackages)];
  const files = new Set(trackedFiles());
  expect(modules.filter((module) => !files.has(`${module}/mod.ts`) && !files.has(`${module}/main.ts`))).toEqual([]);
});

test("docs/architecture.md has a row for every module", () => {
  const sources = trackedSources();
  const page = sources.get("docs/architecture.md") ?? "";
  const modules = [...sources.keys()]
    .filter((path) => path.endsWith("/mod.ts"))
    .map((path) => path.slice(0, -"/mod.ts".length));
  const listed = modules.map((module) => module.replace(/^cli\/commands\/.*/, "cli/commands"));
  expect(listed.filter((module) => !page.includes(`| \`${module}\` |`))).toEqual([]);
});

test("no file contains the markers of a merge conflict", () => {
  const marked = [...trackedSources()].filter(([, text]) => /^(?:<{7}|>{7}) /m.test(text));
  expect(marked.map(([path]) => path)).toEqual([]);
});
