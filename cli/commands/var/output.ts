import { err, ok, type Result } from "#core/base";
import { Variable } from "#core/model";
import { encodeJson, indentJson } from "#core/wire";
import { answerText, keyValues, timestamp } from "#cli/render";
import { type Context, fail, type Flag, jsonAndTemplateFlags, uiHint } from "#cli/shell";

/** The output formats that a command supports, and its default format on a terminal. */
export interface Formats {
  readonly all: readonly string[];
  readonly onTerminal: string;
}

export const variableFormats: Formats = { all: ["go-template", "hcl", "json", "none", "table"], onTerminal: "table" };

export function formatFlags({ all, onTerminal }: Formats): Flag[] {
  return [
    {
      name: "out",
      type: "text",
      value: "format",
      help: `One of ${all.join(", ")}. The default is ${onTerminal} on a terminal, and json otherwise.`,
    },
    { name: "template", type: "text", value: "template", help: "The Go template for the format go-template." },
    ...jsonAndTemplateFlags,
  ];
}

export function templateOf({ flags }: Context): string | undefined {
  return flags.text("template") ?? flags.text("t");
}

export function formatOf(context: Context, { all, onTerminal }: Formats): Result<string> {
  const { flags, io } = context;
  const hasTemplate = templateOf(context) !== undefined;
  if (hasTemplate && flags.bool("json")) return err("invalid", "Both json and template formatting are not allowed");
  const usual = io.isTerminal && !flags.bool("json") ? onTerminal : "json";
  const format = flags.text("out") ?? (hasTemplate ? "go-template" : usual);
  if (!all.includes(format)) return err("invalid", `Invalid value for "-out"; valid values are [${all.join(", ")}]`);
  if ((format === "go-template") === hasTemplate) return ok(format);
  return err("invalid", "The options -out=go-template and -template must be used together");
}

export async function showVariable(
  context: Context,
  variable: Variable,
  format: string,
  hintPath = variable.path,
): Promise<number> {
  if (format === "none") return 0;
  const text = await textOf(variable, format, templateOf(context));
  if (!text.ok) return fail(context, "", text.failure);
  context.io.out(`${text.value}\n`);
  await uiHint(context, "View variable details", `variables/var/${hintPath}@${variable.namespace}`);
  return 0;
}

async function textOf(variable: Variable, format: string, template: string | undefined): Promise<Result<string>> {
  if (format === "table") return ok(tableOf(variable));
  if (format === "hcl") return ok(hclOf(variable));
  const json = encodeJson(Variable, variable);
  return format === "json" ? ok(indentJson(json, "  ")) : answerText(json, template);
}

function tableOf({ namespace, path, createTimeMs, modifyTimeMs, modifyIndex, lock, items }: Variable): string {
  const head = keyValues([
    ["Namespace", namespace],
    ["Path", path],
    ["Create Time", timestamp(createTimeMs)],
    ...(modifyTimeMs === createTimeMs ? [] : [["Modify Time", timestamp(modifyTimeMs)] as const]),
    ["Check Index", modifyIndex],
    ...(lock ? [["Lock ID", lock.id] as const] : []),
  ]);
  return items ? `${head}\n\nItems\n${keyValues(Object.entries(items))}` : head;
}

function hclOf({ namespace, path, modifyIndex, items }: Variable): string {
  return [
    `namespace    = ${hclString(namespace)}`,
    `path         = ${hclString(path)}`,
    `modify_index = ${modifyIndex}`,
    "",
    "items = {",
    ...Object.entries(items ?? {}).map(([key, value]) => `  ${hclString(key)} = ${hclString(value)}`),
    "}",
  ].join("\n");
}

/**
 * The replacements that turn a JSON string literal into an HCL one. HCL has no `\b` or `\f`, and it treats `${` and
 * `%{` as the start of a template expression.
 */
const HCL_ESCAPES: ReadonlyMap<string, string> = new Map([
  ["\\b", "\\u0008"],
  ["\\f", "\\u000c"],
  ["${", "\\u0024{"],
  ["%{", "\\u0025{"],
]);

function hclString(text: string): string {
  return JSON.stringify(text).replaceAll(/\\.|[$%]\{/g, (found) => HCL_ESCAPES.get(found) ?? found);
}
