import { randomUUID } from "node:crypto";
import { product } from "#core/base";
import { validateJob, warningText } from "#core/jobspec";
import type { JobDraft, JobValidateResponse } from "#core/model";
import { type Command, type Context, fail, failUsage } from "#cli/shell";
import { readJobWithTemplates } from "./inline-templates.ts";
import { jobFileFlags, vaultNamespaceFlag } from "./job-file.ts";
import { explainUnsupported, validateOnServer, warnOfIgnored } from "./unsupported.ts";
import { located, policyOverrideFlag } from "./policies.ts";

export const command: Command = {
  path: ["job", "validate"],
  aliases: [["validate"]],
  summary: "Checks if a given job specification is valid",
  usage: "[options] <path>",
  help: "Asks a server to list all problems of a job file. Nothing is registered.\nUse - to read from standard input.",
  usesApi: true,
  flags: [...jobFileFlags, policyOverrideFlag, vaultNamespaceFlag],
  run,
};

async function run(context: Context): Promise<number> {
  const { args } = context;
  if (args.length !== 1) return failUsage(context, "This command takes one argument: <path>");
  const read = await readJobWithTemplates(context, args[0] as string);
  if (!read.ok) return fail(context, "Error getting job struct: ", read.failure);
  const answer = await validateOnServer(context, read.value);
  if (!answer.ok && answer.failure.code !== "unavailable")
    return fail(context, "Error validating job: ", answer.failure);
  const unsupported = await explainUnsupported(context, read.value, answer);
  if (unsupported !== "") context.io.err(`${unsupported}\n`);
  else warnOfIgnored(context, read.value);
  const { error, warnings } = answer.ok ? answer.value : validateHere(context, read.value.job);
  return show(context, located(error, read.value), located(warnings, read.value), unsupported !== "");
}

/**
 * Checks a job locally when no server answers. Unlike a server, this check cannot tell which namespaces and node pools
 * exist.
 */
function validateHere(context: Context, job: JobDraft): Pick<JobValidateResponse, "error" | "warnings"> {
  const name = context.program === product.compatibleName ? "Nomad" : product.displayName;
  context.io.out(`Driver configuration not validated since connection to ${name} agent couldn't be established.\n\n`);
  const namespace = job.namespace || context.namespace || "default";
  const checked = validateJob({ ...job, region: job.region || "global", namespace }, { newId: randomUUID });
  return { error: checked.fatal ?? checked.errorText, warnings: warningText(checked.warnings) };
}

function show({ io }: Context, error: string, warnings: string, isRefused: boolean): number {
  if (error !== "") {
    io.err(`Job validation errors:\n${error}\n`);
    return 1;
  }
  if (isRefused) return 1;
  if (warnings !== "") io.out(`Job Warnings:\n${warnings}\n\n`);
  io.out("Job validation successful\n");
  return 0;
}
