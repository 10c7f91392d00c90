import { type TemplateFunction, templateFunctions } from "#core/template";
import { jsonAndTemplateFlags, type Command, type Context, fail, showFormatted, wantsFormatted } from "#cli/shell";

export const command: Command = {
  path: ["template", "functions"],
  summary: "List the functions of templates",
  usage: "[options] [<name>]",
  help: "Lists the functions that templates can call. With <name>, lists only those whose names contain this text. Editors can\nuse the output of -json for completion.",
  usesApi: false,
  flags: jsonAndTemplateFlags,
  run,
};

async function run(context: Context): Promise<number> {
  const { args, io } = context;
  const wanted = args[0] ?? "";
  const found = templateFunctions.filter(({ name }) => name.toLowerCase().includes(wanted.toLowerCase()));
  if (wantsFormatted(context)) return showFormatted(context, JSON.stringify(found.map(entry)));
  if (found.length === 0)
    return fail(context, "", { code: "not_found", message: `no function has ${wanted} in its name` });
  const width = Math.min(40, Math.max(...found.map((one) => usage(one).length)));
  io.out(found.map((one) => `${usage(one).padEnd(width)}  ${one.summary}\n`).join(""));
  return 0;
}

function usage({ name, params, variadic }: TemplateFunction): string {
  return [name, ...params, ...(variadic === undefined ? [] : [`${variadic}...`])].join(" ");
}

function entry(declared: TemplateFunction): Readonly<Record<string, unknown>> {
  const { name, group, params, variadic, result, summary, kind, dialects, isDeniedByDefault } = declared;
  return {
    Name: name,
    Usage: usage(declared),
    Group: group,
    Params: [...params, ...(variadic === undefined ? [] : [`${variadic}...`])],
    Result: result,
    Summary: summary,
    Kind: kind,
    Dialects: dialects,
    DeniedByDefault: isDeniedByDefault,
  };
}
