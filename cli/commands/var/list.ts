import type { ApiResponse } from "#core/api";
import { ok, type Result } from "#core/base";
import { Variable } from "#core/model";
import { answerText, columns, timestamp } from "#cli/render";
import {
  jsonAndTemplateFlags,
  type Command,
  type Context,
  fail,
  failUsage,
  listFlags,
  pageQuery,
  uiHint,
} from "#cli/shell";
import { formatFlags, formatOf, templateOf } from "./output.ts";

const formats = { all: ["go-template", "json", "table", "terse"], onTerminal: "table" };

export const command: Command = {
  path: ["var", "list"],
  summary: "List variable metadata",
  usage: "[options] [<prefix>]",
  help: "Lists the variables whose paths begin with the prefix, without their items.",
  usesApi: true,
  flags: [...listFlags.filter((flag) => !jsonAndTemplateFlags.includes(flag)), ...formatFlags(formats)],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, api, flags, io } = context;
  if (args.length > 1) return failUsage(context, "This command takes no arguments or one: <prefix>");
  const format = formatOf(context, formats);
  if (!format.ok) return failUsage(context, format.failure.message);
  if (flags.has("filter"))
    io.err("Filter queries require a full scan of the data; use prefix searching where possible\n");
  const answer = await api.call("variables.list", { query: { ...pageQuery(context), prefix: args[0] } });
  if (!answer.ok) return fail(context, "Error retrieving vars: ", answer.failure);
  const text = await textOf(context, answer.value, format.value);
  if (!text.ok) return fail(context, "", text.failure);
  if (text.value !== "") io.out(`${text.value}\n`);
  const next = answer.value.header("x-nomad-nexttoken");
  if (next !== undefined) io.err(`Next page token: ${next}\n`);
  if (format.value !== "json") await uiHint(context, "View Nomad variables", "variables");
  return 0;
}

async function textOf(context: Context, answer: ApiResponse, format: string): Promise<Result<string>> {
  if (format === "json" || format === "go-template") return answerText(answer.body, templateOf(context));
  const variables = context.api.rowsOf(answer, Variable);
  if (!variables.ok) return variables;
  if (format === "table") return ok(tableOf(variables.value));
  return ok(
    variables.value
      .map(({ namespace, path }) => (context.namespace === "*" ? `${path}@${namespace}` : path))
      .join("\n"),
  );
}

function tableOf(variables: readonly Variable[]): string {
  if (variables.length === 0) return "No variables found";
  const rows = variables.map(({ namespace, path, modifyTimeMs }) => [namespace, path, timestamp(modifyTimeMs)]);
  return columns([["Namespace", "Path", "Last Updated"], ...rows]);
}
