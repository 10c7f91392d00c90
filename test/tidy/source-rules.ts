import type { SyntaxNode } from "#test/tools";
import { type Finding, finding, lineAt, type SourceFile } from "./finding.ts";
import { asyncCoreModules } from "./layers.ts";
import { homeOf } from "./places.ts";
import { walk } from "./syntax.ts";

const FILE_LINES_MAX = 500;
const FUNCTION_LINES_MAX = 70;

/** Global names through which a module of core would reach the clock, random numbers or the machine. */
const forbiddenNames = new Set([
  "process",
  "console",
  "fetch",
  "setTimeout",
  "setInterval",
  "setImmediate",
  "queueMicrotask",
  "performance",
  "globalThis",
  "Intl",
  "Buffer",
]);
const forbiddenMembers = new Set(["Math.random", "Date.now", "crypto.randomUUID"]);
const forbiddenConstructors = new Set(["Date"]);
/** The forbidden names that single files of core may use. Time zone calculations need the platform's time zone data. */
const exceptions: Readonly<Record<string, readonly string[]>> = {
  "core/values/time-zone.ts": ["Intl", "new Date"],
};

export function checkPurity(file: SourceFile): Finding[] {
  const home = homeOf(file.path);
  if (home?.area !== "core" || home.isTest || file.path.endsWith(".d.ts")) return [];
  const allowed = exceptions[file.path] ?? [];
  const findings: Finding[] = [];
  const report = (node: SyntaxNode, name: string): void => {
    if (!allowed.includes(name))
      findings.push(
        finding("purity", file, node.start, `core must not use ${name}; let its caller pass in what it needs`),
      );
  };
  const isAsyncModule = asyncCoreModules.some((module) => home.module === `core/${module}`);
  for (const statement of file.parsed.body) {
    walk(statement, (node, parent) => {
      const name = forbiddenUse(node, parent);
      if (name) report(node, name);
      if (!isAsyncModule && isAsync(node))
        findings.push(
          finding("async", file, node.start, "core decides synchronously; only core/api may be asynchronous"),
        );
    });
  }
  return findings;
}

function forbiddenUse(node: SyntaxNode, parent: SyntaxNode | undefined): string | undefined {
  if (node.type === "MemberExpression") {
    const member = `${nameOf(node["object"])}.${nameOf(node["property"])}`;
    return forbiddenMembers.has(member) ? member : undefined;
  }
  if (node.type === "NewExpression" || node.type === "CallExpression") {
    const callee = (node["callee"] as SyntaxNode)["name"] as string;
    return forbiddenConstructors.has(callee) ? `new ${callee}` : undefined;
  }
  if (node.type !== "Identifier" || !forbiddenNames.has(node["name"] as string) || parent === undefined)
    return undefined;
  const isMemberName = parent.type === "MemberExpression" && parent["property"] === node && parent["computed"] !== true;
  const isKey = "key" in parent && parent["key"] === node && parent["shorthand"] !== true;
  const isTypeName =
    parent.type.startsWith("TS") || parent.type.startsWith("Import") || parent.type.startsWith("Export");
  return isMemberName || isKey || isTypeName ? undefined : (node["name"] as string);
}

function nameOf(node: unknown): string {
  const name = (node as SyntaxNode)["name"];
  return typeof name === "string" ? name : "";
}

function isAsync(node: SyntaxNode): boolean {
  return (
    node.type === "AwaitExpression" ||
    node["async"] === true ||
    (node.type === "Identifier" && node["name"] === "Promise")
  );
}

/** Refuses `let` and `var` at the top of a module: all tests and agents in the process would share such state. */
export function checkModuleState(file: SourceFile): Finding[] {
  const home = homeOf(file.path);
  if (home === undefined || home.isTest) return [];
  return file.parsed.body.flatMap((statement) => {
    const declaration =
      statement.type === "ExportNamedDeclaration" ? (statement["declaration"] as SyntaxNode | null) : statement;
    const isMutable =
      declaration?.type === "VariableDeclaration" && declaration["kind"] !== "const" && declaration["declare"] !== true;
    return isMutable
      ? [finding("module-state", file, statement.start, "mutable module state; keep it in an owner that is handed in")]
      : [];
  });
}

/**
 * Refuses module-level constants with single-letter names. Such a name says nothing when read far from its declaration.
 */
export function checkNames(file: SourceFile): Finding[] {
  return file.parsed.body
    .filter(({ type }) => type === "VariableDeclaration")
    .flatMap((statement) => statement["declarations"] as SyntaxNode[])
    .filter(({ id }) => nameOf(id).length === 1)
    .map(({ id, start }) => finding("name", file, start, `${nameOf(id)} is only a letter; use a whole word`));
}

/**
 * Refuses `table[name]` if the table is a constant of the module with the type `Record<string, …>`. If the name comes
 * from outside, it may be `constructor`, which every object inherits. A `Map` contains only its own entries.
 */
export function checkTables(file: SourceFile): Finding[] {
  if (homeOf(file.path)?.isTest !== false) return [];
  const findings: Finding[] = [];
  const tables = new Set(file.parsed.body.flatMap((statement) => recordsOf(statement, file.text)));
  for (const statement of file.parsed.body)
    walk(statement, ({ type, start, object, property, computed }) => {
      const isLookup = type === "MemberExpression" && computed === true && (property as SyntaxNode).type !== "Literal";
      if (isLookup && tables.has(nameOf(object)))
        findings.push(finding("table", file, start, `${nameOf(object)} is read by name: make it a Map`));
    });
  return findings;
}

/** Returns the names of the constants that a statement declares as `Record<string, …>`. */
function recordsOf(statement: SyntaxNode, text: string): string[] {
  const declaration = (statement["declaration"] ?? statement) as SyntaxNode;
  if (declaration.type !== "VariableDeclaration") return [];
  return (declaration["declarations"] as SyntaxNode[]).flatMap(({ id }) => {
    const { start, end } = id as SyntaxNode;
    return /^\w+: (?:Readonly<)?Record<string,/.test(text.slice(start, end)) ? [nameOf(id)] : [];
  });
}

export function checkSize(file: SourceFile): Finding[] {
  const findings: Finding[] = [];
  const lines = file.text.split("\n").length - 1;
  if (lines > FILE_LINES_MAX)
    findings.push({
      rule: "file-size",
      path: file.path,
      line: FILE_LINES_MAX,
      message: `${lines} lines; at most ${FILE_LINES_MAX}`,
    });
  if (file.path.endsWith(".test.ts")) return findings;
  for (const statement of file.parsed.body) {
    walk(statement, (node) => {
      if (!/^(FunctionDeclaration|FunctionExpression|ArrowFunctionExpression)$/.test(node.type)) return;
      const length = lineAt(file.text, node.end) - lineAt(file.text, node.start) + 1;
      if (length > FUNCTION_LINES_MAX)
        findings.push(
          finding("function-size", file, node.start, `a function of ${length} lines; at most ${FUNCTION_LINES_MAX}`),
        );
    });
  }
  return findings;
}
