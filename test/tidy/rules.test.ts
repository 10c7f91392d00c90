import { expect, test } from "vitest";
import { checkTree, type Finding } from "#test/tidy";
import { beyondBaseline, lowered } from "./baseline.ts";

function rulesBroken(sources: Readonly<Record<string, string>>): string[] {
  return [...new Set(checkTree(new Map(Object.entries(sources))).map((found) => found.rule))].sort();
}

const README = "1. `log` the log\n2. `http` the routes\n";

test("two modules that follow the rules give no findings", () => {
  expect(
    rulesBroken({
      "core/base/mod.ts": "export const a = 1;\n",
      "core/values/mod.ts": 'import "#core/base";\nimport { b } from "./b.ts";\nb();\n',
      "core/values/b.ts": 'import { a } from "#core/base";\n/** Returns the answer. */\nexport const b = () => a;\n',
    }),
  ).toEqual([]);
});

test("an import that violates the layer table is reported", () => {
  expect(rulesBroken({ "core/base/mod.ts": 'import "#core/values";\n', "core/values/mod.ts": "export {};\n" })).toEqual(
    ["layer"],
  );
  expect(rulesBroken({ "core/store/mod.ts": 'import "#server/http";\n' })).toEqual(["layer"]);
  expect(
    rulesBroken({
      "services/client/task/mod.ts": 'import "#server/http";\n',
      "services/client/README.md": "1. `task`\n",
    }),
  ).toEqual(["layer"]);
  expect(rulesBroken({ "cli/commands/job/run.ts": 'import "#core/store";\n' })).toEqual(["layer"]);
  expect(rulesBroken({ "core/base/mod.ts": 'import "#test/sim";\n' })).toEqual(["layer"]);
});

test("the web UI may import some modules of core, but no service and nothing of Node", () => {
  const broken = (name: string) =>
    rulesBroken({ "ui/main.ts": 'import "./page.tsx";\n', "ui/page.tsx": `import "${name}";\nvoid (<p />);\n` });
  const names = ["#core/api", "#core/store", "#server/http", "node:fs"];
  expect(names.map(broken)).toEqual([[], ["layer"], ["layer"], ["package"]]);
});

test("a lookup by name in a constant object is reported, and one in a map is not", () => {
  const source = (table: string, lookup: string): Record<string, string> => ({
    "core/base/mod.ts": `const units: ${table};\nexport const a = (name: string) => ${lookup};\n`,
  });
  expect(rulesBroken(source("Readonly<Record<string, number>> = { s: 1 }", "units[name]"))).toEqual(["table"]);
  expect(rulesBroken(source("Readonly<Record<string, number>> = { s: 1 }", 'name + units["s"]'))).toEqual([]);
  expect(rulesBroken(source('Readonly<Record<"s", number>> = { s: 1 }', 'units[name as "s"]'))).toEqual([]);
  expect(rulesBroken(source("ReadonlyMap<string, number> = new Map()", "units.get(name)"))).toEqual([]);
});

test("a core module without a row in the table is reported", () => {
  expect(rulesBroken({ "core/novel/mod.ts": 'import "#core/base";\n' })).toEqual(["layer"]);
});

test("inside a service a module may import only those listed before it", () => {
  const later = { "services/server/README.md": README, "services/server/log/mod.ts": 'import "#server/http";\n' };
  const earlier = { "services/server/README.md": README, "services/server/http/mod.ts": 'import "#server/log";\n' };
  expect(rulesBroken(later)).toEqual(["layer"]);
  expect(rulesBroken(earlier)).toEqual([]);
  expect(rulesBroken({ "services/server/http/mod.ts": 'import "#server/log";\n' })).toEqual(["layer"]);
});

test("a relative import that leaves its module is reported, even in a test", () => {
  expect(rulesBroken({ "core/values/mod.ts": 'import "../base/heap.ts";\n' })).toEqual(["entry-point"]);
  expect(rulesBroken({ "core/values/a.test.ts": 'import "../base/heap.ts";\n' })).toEqual(["entry-point"]);
});

test("a package in a module that does not own it is reported", () => {
  expect(rulesBroken({ "services/server/log/mod.ts": 'import "ws";\n', "services/server/README.md": README })).toEqual([
    "package",
  ]);
  expect(rulesBroken({ "core/base/mod.ts": 'import "node:fs";\n' })).toEqual(["package"]);
  expect(rulesBroken({ "core/store/mod.ts": 'import "sorted-btree";\n' })).toEqual([]);
});

test("clocks, random numbers and I/O are kept out of core", () => {
  for (const use of [
    "Math.random()",
    "Date.now()",
    "new Date()",
    "process.pid",
    "setTimeout(f, 1)",
    "console",
    "fetch('x')",
  ]) {
    expect(rulesBroken({ "core/base/mod.ts": `export const a = ${use};\n` }), use).toEqual(["purity"]);
  }
  expect(rulesBroken({ "core/base/mod.ts": "export const a = { process: 1 }.process;\n" })).toEqual([]);
});

test("await, async and Promise are kept out of core, except for the API client", () => {
  const asynchronous = "export async function a(): Promise<void> { await 1; }\n";
  expect(rulesBroken({ "core/base/mod.ts": asynchronous })).toEqual(["async"]);
  expect(rulesBroken({ "core/api/mod.ts": asynchronous })).toEqual([]);
});

test("a file that nothing imports is reported", () => {
  expect(rulesBroken({ "core/base/mod.ts": "export {};\n", "core/base/lost.ts": "export {};\n" })).toEqual(["unused"]);
});

test("an import cycle is reported", () => {
  expect(
    rulesBroken({
      "core/base/mod.ts": 'import "./a.ts";\n',
      "core/base/a.ts": 'import "./b.ts";\n',
      "core/base/b.ts": 'import "./a.ts";\n',
    }),
  ).toEqual(["cycle"]);
});

test("mutable module state is reported", () => {
  expect(rulesBroken({ "core/base/mod.ts": "export let a = 1;\n" })).toEqual(["module-state"]);
});

test("a constant whose name is a single letter is reported", () => {
  expect(rulesBroken({ "core/base/mod.ts": "const f = 1;\nexport const half = f / 2;\n" })).toEqual(["name"]);
});

test("a file or a function that is too long is reported", () => {
  expect(rulesBroken({ "core/base/mod.ts": "export {};\n".repeat(501) })).toEqual(["file-size"]);
  expect(rulesBroken({ "core/base/mod.ts": `export function a(): void {\n${"  a();\n".repeat(70)}}\n` })).toEqual([
    "function-size",
  ]);
});

test("a file that does not parse is reported", () => {
  expect(rulesBroken({ "core/base/mod.ts": "export const = ;\n" })).toContain("parse");
});

test("inside a module a folder imports only from those that the README lists above it", () => {
  const readme = { "core/hcl/README.md": "1. `syntax` — trees\n2. `functions` — functions\n" };
  const files = { "core/hcl/syntax/a.ts": "export {};\n", "core/hcl/functions/b.ts": "export {};\n" };
  const entry = { "core/hcl/mod.ts": 'import "./syntax/a.ts";\nimport "./functions/b.ts";\n' };
  expect(rulesBroken({ ...readme, ...files, ...entry })).toEqual([]);
  const downwards = { "core/hcl/functions/b.ts": 'import "../syntax/a.ts";\n' };
  expect(rulesBroken({ ...readme, ...files, ...entry, ...downwards })).toEqual([]);
  const upwards = { "core/hcl/syntax/a.ts": 'import "../functions/b.ts";\n' };
  expect(rulesBroken({ ...readme, ...files, ...entry, ...upwards })).toEqual(["folder-order"]);
  expect(rulesBroken({ ...files, ...entry, ...upwards })).toEqual([]);
  const unlisted = { "core/hcl/mod.ts": 'import "./more/c.ts";\n', "core/hcl/more/c.ts": "export {};\n" };
  expect(rulesBroken({ ...readme, ...unlisted })).toEqual(["folder-order"]);
});

test("a name that two modules of core export is reported", () => {
  const user = {
    "services/server/README.md": README,
    "services/server/log/mod.ts": 'import { A } from "#core/base";\n',
  };
  const other = { "services/server/http/mod.ts": 'import { A } from "#core/wire";\n' };
  const both = { "core/base/mod.ts": "export const A = 1;\n", "core/wire/mod.ts": "export const A = 2;\n" };
  expect(rulesBroken({ ...user, ...other, ...both })).toEqual(["unique-name"]);
  const passedOn = {
    "core/base/mod.ts": "export const A = 1;\n",
    "core/wire/mod.ts": 'export { A } from "#core/base";\n',
  };
  expect(rulesBroken({ ...user, ...other, ...passedOn })).toEqual([]);
});

test("an export that nothing uses is reported", () => {
  const user = { "core/base/mod.ts": 'export { a } from "./a.ts";\n', "core/base/a.ts": "export const a = 1;\n" };
  expect(rulesBroken(user)).toEqual(["unused-export"]);
  expect(rulesBroken({ ...user, "core/values/mod.ts": 'import { a } from "#core/base";\n' })).toEqual([]);
  const idle = { "core/base/mod.ts": 'import "./a.ts";\n', "core/base/a.ts": "export const a = 1;\n" };
  expect(rulesBroken(idle)).toEqual(["unused-export"]);
  expect(rulesBroken({ ...idle, "core/base/a.ts": "export const a = 1;\nexport const b = a;\nb();\n" })).toEqual([]);
});

test("a reference that leads nowhere is reported, in comments and in documents", () => {
  const files = {
    "core/base/mod.ts": 'import "./heap.ts";\n',
    "core/base/heap.ts": "export {};\n",
    "docs/raft.md": "# Raft\n\n## The log, in short\n",
    "docs/decisions/0007-why.md": "# 0007: Why\n",
  };
  for (const cited of [
    "core/base/heap.ts",
    "heap.ts",
    "core/base",
    "docs/raft.md",
    "docs/decisions/0007",
    "core/*/mod.ts",
    "core/NAME/mod.ts",
    "paper §5.3 and §5.4",
    "RFC 8259 §6",
    "https://example.org/guide.md",
  ]) {
    expect(rulesBroken({ ...files, "core/base/heap.ts": `// See ${cited}.\n` }), cited).toEqual([]);
    expect(rulesBroken({ ...files, "docs/more.md": `See ${cited}.\n` }), cited).toEqual([]);
  }
  for (const cited of [
    "core/base/gone.ts",
    "gone.ts",
    "core/gone",
    "docs/gone.md",
    "docs/decisions/0008",
    "../shared",
    "semantics §4",
    "the plan says so",
  ]) {
    expect(rulesBroken({ ...files, "core/base/heap.ts": `// See ${cited}.\n` }), cited).toEqual(["reference"]);
    expect(rulesBroken({ ...files, "docs/more.md": `See ${cited}.\n` }), cited).toEqual(["reference"]);
  }
});

test("a link to a file or heading that does not exist is reported", () => {
  const raft = { "docs/raft.md": "# Raft\n\n## The log, in short\n" };
  for (const link of ["raft.md", "raft.md#the-log-in-short", "#more", "../docs", "https://example.org"])
    expect(rulesBroken({ ...raft, "docs/more.md": `# More\n\n[this](${link})\n` }), link).toEqual([]);
  for (const link of ["gone.md", "raft.md#gone", "#gone", "docs/raft.md"])
    expect(rulesBroken({ ...raft, "docs/more.md": `# More\n\n[this](${link})\n` }), link).toEqual(["reference"]);
});

test("a doc comment that begins as a clause and is not a sentence is reported", () => {
  for (const comment of [
    "What a node says about its allocations.",
    "What an applied command tells whoever proposed it, beyond its index.",
    "Who waits for the entries of one proposal, in their order.",
    "Those of now: who comes in the meantime has had the last answer.",
    "Of this datacenter: instances by service and subset.",
    "How long a query waits.",
    "Where the text begins in the file.",
  ])
    expect(rulesBroken({ "core/base/mod.ts": `/** ${comment} */\nexport const a = 1;\n` }), comment).toEqual([
      "fragment",
    ]);
  for (const comment of [
    "What a node reports is stored at once.",
    "Whoever loses the lock waits for it again.",
    "Of two nodes with the same score, the first one wins.",
    "The allocations of a node.",
    "Offsets are in bytes.",
    "Where a folder is missing, it is created.",
  ])
    expect(rulesBroken({ "core/base/mod.ts": `/** ${comment} */\nexport const a = 1;\n` }), comment).toEqual([]);
});

test("a doc comment that makes a comparison with an unnamed declaration is reported", () => {
  const source = (comment: string): string => `/** ${comment} */\nexport const a = 1;\n`;
  expect(rulesBroken({ "core/base/mod.ts": source("The same for gateways.") })).toEqual(["comparison"]);
  expect(rulesBroken({ "core/base/mod.ts": source("The same as `snapshots`, but for gateways.") })).toEqual([]);
});

test("the baseline tolerates findings up to its numbers, and those numbers never grow", () => {
  const found = (path: string): Finding => ({ rule: "fragment", path, line: 1, message: "" });
  const [first, second, other] = [found("core/base/a.ts"), found("core/base/b.ts"), found("core/wire/c.ts")];
  const baseline = { fragment: { "core/base": 2, "core/hcl": 1 } };
  expect(beyondBaseline([first, second], baseline)).toEqual([]);
  expect(beyondBaseline([first, second, second, other], baseline)).toEqual([first, second, second, other]);
  expect(lowered(baseline, [first, other])).toEqual({ fragment: { "core/base": 1 } });
  expect(lowered(baseline, [first, second, second])).toEqual({ fragment: { "core/base": 2 } });
});
