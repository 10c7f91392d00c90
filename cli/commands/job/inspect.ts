import { err, ok, type Result } from "#core/base";
import { Job, JobSubmission } from "#core/model";
import { encodeJsonDraft, jsonReader, parseJson } from "#core/wire";
import { answerText } from "#cli/render";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { findJob } from "./find.ts";
import { jobCommand } from "./why-hint.ts";

export const command: Command = {
  path: ["job", "inspect"],
  aliases: [["inspect"]],
  summary: "Inspect a submitted job",
  usage: "[options] <job>",
  help: "Prints a job as the region stores it, or the file from which it was registered.",
  usesApi: true,
  flags: [
    { name: "hcl", type: "bool", help: "Prints the job file." },
    { name: "json", type: "bool", help: "Prints JSON. This is the default." },
    { name: "t", type: "text", value: "template", help: "Formats the job with a Go template." },
    { name: "with-vars", type: "bool", help: "With -hcl: includes the values of the variables." },
    { name: "version", type: "int", value: "version", help: "The version to show. Default: the newest." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, flags, io } = context;
  const wanted = args[0];
  if (wanted === undefined || args.length > 1) return failUsage(context, "This command takes one argument: <job>");
  const found = await findJob(context, wanted);
  if (!found.ok) return fail(context, "", found.failure);
  const { id, namespace } = found.value;
  const [params, query] = [{ id }, { namespace }];
  if (flags.bool("hcl")) {
    const source = await readSource(context, { params, query });
    if (!source.ok) return fail(context, "Error getting job submission: ", source.failure);
    io.out(flags.bool("with-vars") ? withVariables(source.value) : source.value.source);
    return 0;
  }
  const job = await readVersion(context, { params, query }, flags.int("version"));
  if (!job.ok) return fail(context, "Error inspecting job: ", job.failure);
  if (flags.has("t")) io.out(`${job.value}\n`);
  else io.out(`{\n    "Job": ${job.value.replaceAll("\n", "\n    ")}\n}\n`);
  return 0;
}

/** Returns the job file from which a version was registered. The default is the newest version. */
async function readSource(context: Context, options: Options): Promise<Result<JobSubmission>> {
  const { flags, api } = context;
  const newest = flags.has("version") ? undefined : await api.read("job.read", Job, options);
  if (newest && !newest.ok) return newest;
  const version = flags.int("version") ?? newest?.value.version ?? 0;
  const source = await api.read("job.submission", JobSubmission, { ...options, query: { ...options.query, version } });
  if (source.ok || source.failure.code !== "not_found") return source;
  const history = jobCommand("history", { ...options.params, ...options.query });
  return err("not_found", source.failure.message, {
    hint: `no file is kept for version ${version} (scaling and some API clients store none); leave out -hcl, or choose a -version from \`${history}\``,
  });
}

/** Adds the values of the variables to the source as comments. */
function withVariables({ source, variableFlags, variables }: JobSubmission): string {
  const given = Object.entries(variableFlags ?? {}).map(
    ([name, value]) => `-var ${JSON.stringify(`${name}=${value}`)}`,
  );
  const lines = [...given, ...variables.split("\n")].filter((line) => line.trim() !== "");
  if (lines.length === 0) return source;
  return `${source.trimEnd()}\n\n# Variables:\n${lines.map((line) => `#   ${line}`).join("\n")}\n`;
}

type Options = { readonly params: { readonly id: string }; readonly query: { readonly namespace: string } };

/** Returns a version in the form that its author would write. Fields that only servers set are left out. */
async function readVersion(context: Context, options: Options, version: number | undefined): Promise<Result<string>> {
  const stored = version === undefined ? await readNewest(context, options) : await readOne(context, options, version);
  if (!stored.ok) return stored;
  const draft = jsonReader(Job, "draft")(stored.value);
  return draft.ok ? answerText(encodeJsonDraft(Job, draft.value), context.flags.text("t")) : draft;
}

async function readNewest({ api }: Context, options: Options): Promise<Result<unknown>> {
  const answer = await api.call("job.read", options);
  return answer.ok ? parseJson(answer.value.body) : answer;
}

async function readOne({ api }: Context, options: Options, version: number): Promise<Result<unknown>> {
  const answer = await api.call("job.versions", options);
  if (!answer.ok) return answer;
  const parsed = parseJson(answer.value.body);
  if (!parsed.ok) return parsed;
  const { Versions: versions } = parsed.value as { readonly Versions: readonly { readonly Version: number }[] };
  const found = versions.find((each) => each.Version === version);
  const message = `job ${JSON.stringify(options.params.id)} with version ${version} couldn't be found`;
  return found ? ok(found) : err("not_found", message);
}
