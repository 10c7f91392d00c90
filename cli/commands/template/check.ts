import { failure } from "#core/base";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { checkTemplate } from "#core/template";
import { explainProblem } from "./explain.ts";
import { chosenDialect, delimitersOf, readText, sourceFlags } from "./source.ts";

export const command: Command = {
  path: ["template", "check"],
  summary: "Check the syntax of templates",
  usage: "[options] <file> [<file> ...]",
  help: "Checks templates without data. Every error is shown with its place, the marked line, and a hint.",
  usesApi: false,
  flags: sourceFlags,
  run,
};

async function run(context: Context): Promise<number> {
  const { args, io } = context;
  if (args.length === 0) return failUsage(context, "This command takes at least one argument: <file>");
  let wrong = 0;
  for (const file of args) {
    const source = await readText(file);
    if (!source.ok) return fail(context, "", source.failure);
    if (isJobFile(context, file, source.value)) {
      const advice = `\`${context.program} job validate ${file}\` checks the job and the templates in it`;
      return fail(context, "", failure("invalid", `${file} is a job file, not a template`, { hint: advice }));
    }
    const dialect = chosenDialect(context, file, source.value);
    if (!dialect.ok) return fail(context, "", dialect.failure);
    const problems = checkTemplate(source.value, {
      file,
      dialect: dialect.value,
      delimiters: delimitersOf(context, undefined),
    });
    if (problems.length > 0) wrong += 1;
    io.err(problems.map((problem) => explainProblem(problem, source.value)).join("\n"));
  }
  if (wrong === 0) io.out(args.length === 1 ? "The template is well-formed\n" : "All templates are well-formed\n");
  return wrong === 0 ? 0 : 1;
}

/**
 * Whether the user has passed a job file by mistake. A template that produces a job file is still accepted if it has an
 * extension other than `.hcl` or `.nomad`, or if a dialect or delimiter option is given.
 */
function isJobFile({ flags }: Context, file: string, source: string): boolean {
  if (sourceFlags.some(({ name }) => flags.has(name))) return false;
  return /\.(hcl|nomad)$/.test(file) && /^[ \t]*job[ \t]+"[^"\n]+"[ \t]*\{/m.test(source);
}
