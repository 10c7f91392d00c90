import { type Failure, product } from "#core/base";
import { type Paint, renderJobDiff } from "#core/diff";
import { Job, JobPlanResponse } from "#core/model";
import { formatDuration } from "#core/values";
import { encodeJson, encodeJsonDraft, encodeValue } from "#core/wire";
import { answerText, failureLines, failureTitle, obstaclesText, quotaEffectsText, timestamp } from "#cli/render";
import { type Command, type Context, fail, failUsage, wantsColour } from "#cli/shell";
import { type CheckIndex, checkTokenOf } from "./check-index.ts";
import { readJobWithTemplates } from "./inline-templates.ts";
import { inRegionOf, jobFileFlags, type ReadJob, vaultNamespaceFlag } from "./job-file.ts";
import { preemptionsText } from "./preemptions.ts";
import { explainUnsupported, warnOfIgnored } from "./unsupported.ts";
import { located, locatedFailure, policyOverrideFlag } from "./policies.ts";

const EXIT_CHANGES = 1;
const EXIT_ERROR = 255;

export const command: Command = {
  path: ["job", "plan"],
  aliases: [["plan"]],
  summary: "Dry-run a job update to determine its effects",
  usage: "[options] <path>",
  help: "Shows what would change if the job were registered. The exit code is 0 if no allocation would start or stop, 1 if some would, and 255 after an error.\nUse - to read from standard input.",
  usesApi: true,
  flags: [
    { name: "diff", type: "bool", help: "Shows the differences from the running job. Default true." },
    ...jobFileFlags,
    vaultNamespaceFlag,
    { name: "json-output", type: "bool", help: "Prints the response of the API." },
    policyOverrideFlag,
    { name: "t", type: "text", value: "template", help: "Formats the response with a Go template." },
    { name: "verbose", type: "bool", help: "Shows the fields of added and deleted groups and tasks." },
  ],
  run,
};

async function run(context: Context): Promise<number> {
  const { args, io } = context;
  const path = args[0];
  if (path === undefined || args.length > 1) {
    failUsage(context, "This command takes one argument: <path>");
    return EXIT_ERROR;
  }
  const read = await readJobWithTemplates(context, path);
  if (!read.ok) return refuse(context, "Error getting job struct: ", read.failure);
  const unsupported = await explainUnsupported(context, read.value);
  if (unsupported !== "") return refuse(context, "", { code: "invalid", message: unsupported });
  warnOfIgnored(context, read.value);
  const regions = read.value.job.multiregion?.regions?.map(({ name }) => name) ?? [];
  if (regions.length > 0) return planRegions(context, path, read.value, regions);
  const { api } = inRegionOf(context, read.value);
  const answer = await api.read("job.plan", JobPlanResponse, planRequest(context, read.value));
  if (!answer.ok) return refuse(context, "Error during plan: ", locatedFailure(answer.failure, read.value));
  if (wantsJson(context)) return showJson(context, encodeJson(JobPlanResponse, answer.value), exitCode(answer.value));
  show(context, answer.value, read.value);
  io.out(advice(context, path, answer.value.jobModifyIndex));
  return exitCode(answer.value);
}

/** Plans a multi-region job in each of its regions, and prints one `-check-index` token for all of them. */
async function planRegions(context: Context, path: string, read: ReadJob, regions: readonly string[]): Promise<number> {
  const asked = regions.map((region) => ({
    region,
    answer: context.api.inRegion(region).read("job.plan", JobPlanResponse, planRequest(context, read)),
  }));
  const plans: (readonly [region: string, plan: JobPlanResponse])[] = [];
  for (const { region, answer } of asked) {
    const plan = await answer;
    if (!plan.ok)
      return refuse(
        context,
        `Error during plan in region ${JSON.stringify(region)}: `,
        locatedFailure(plan.failure, read),
      );
    plans.push([region, plan.value]);
  }
  const token = checkTokenOf(plans.map(([region, plan]) => [region, plan.jobModifyIndex]));
  const code = Math.max(...plans.map(([, plan]) => exitCode(plan)));
  if (wantsJson(context)) {
    const members = plans.map(([region, plan]) => `${JSON.stringify(region)}:${encodeJson(JobPlanResponse, plan)}`);
    return showJson(context, `{"CheckToken":${JSON.stringify(token)},"Regions":{${members.join(",")}}}`, code);
  }
  for (const [region, plan] of plans) {
    context.io.out(`Region: ${JSON.stringify(region)}\n`);
    show(context, plan, read);
  }
  context.io.out(advice(context, path, token));
  return code;
}

const wantsJson = ({ flags }: Context): boolean => flags.bool("json-output") || flags.has("t");

async function showJson(context: Context, json: string, code: number): Promise<number> {
  const pretty = await answerText(json, context.flags.text("t"));
  if (!pretty.ok) return refuse(context, "Error during plan: ", pretty.failure);
  context.io.out(`${pretty.value}\n`);
  return code;
}

function refuse(context: Context, prefix: string, reason: Failure): number {
  fail(context, prefix, reason);
  return EXIT_ERROR;
}

const wantsDiff = ({ flags }: Context): boolean => !flags.has("diff") || flags.bool("diff");

function planRequest(
  context: Context,
  { job }: ReadJob,
): {
  readonly params: { readonly id: string };
  readonly query: { readonly namespace: string | undefined };
  readonly body: string;
} {
  const rest = {
    Diff: wantsDiff(context),
    PolicyOverride: context.flags.bool("policy-override"),
    Explain: context.program !== product.compatibleName,
  };
  return {
    params: { id: job.id ?? "" },
    query: { namespace: job.namespace ?? undefined },
    body: `{"Job":${encodeJsonDraft(Job, job)},${encodeValue(rest).slice(1)}`,
  };
}

function show(context: Context, plan: JobPlanResponse, read: ReadJob): void {
  const { io, flags } = context;
  if (wantsDiff(context) && plan.diff !== null)
    io.out(`${renderJobDiff(plan.diff, { verbose: flags.bool("verbose"), paint: painter(context) }).trimEnd()}\n\n`);
  io.out(`Scheduler dry-run:\n${dryRun(context, plan, read.job.type === "system")}\n`);
  for (const group of plan.explanations ?? []) io.out(`${obstaclesText(group)}\n\n`);
  if (plan.quotaEffects?.length) io.out(`${quotaEffectsText(plan.quotaEffects)}\n\n`);
  if (plan.warnings !== "") io.out(`Job Warnings:\n${located(plan.warnings, read)}\n\n`);
}

const colours: Readonly<Record<Paint, number>> = { added: 32, deleted: 31, edited: 33, annotation: 36 };

function painter(context: Context): (what: Paint, text: string) => string {
  if (!wantsColour(context)) return (_, text) => text;
  return (what, text) => `\u001b[${colours[what]}m${text}\u001b[0m`;
}

function dryRun(context: Context, plan: JobPlanResponse, isSystem: boolean): string {
  return outcome(context, plan, isSystem) + (plan.annotations ? preemptionsText(plan.annotations) : "");
}

function outcome(
  { nowMs }: Context,
  { failedTgAllocs, nextPeriodicLaunchMs }: JobPlanResponse,
  isSystem: boolean,
): string {
  const failures = Object.entries(failedTgAllocs ?? {}).sort(([left], [right]) => (left < right ? -1 : 1));
  const lines = failures.flatMap(([group, metric]) => [
    `  ${failureTitle(group, metric)}`,
    ...failureLines(metric, "    "),
    "",
  ]);
  const what = isSystem ? "allocations on all nodes" : "all allocations";
  if (lines.length > 0) return `- WARNING: Failed to place ${what}.\n${lines.join("\n")}`;
  const placed = "- All tasks successfully allocated.\n";
  if (nextPeriodicLaunchMs === null) return placed;
  const fromNow = formatDuration(Math.max(0, Math.round((nextPeriodicLaunchMs - nowMs()) / 1000)) * 1e9);
  return `${placed}- If submitted now, next periodic launch would be at ${timestamp(nextPeriodicLaunchMs)} (${fromNow} from now).\n`;
}

function advice({ program, flags }: Context, path: string, jobModifyIndex: CheckIndex): string {
  const values = flags.list("var").map((value) => `-var=${JSON.stringify(value)} `);
  const files = flags.list("var-file").map((value) => `-var-file=${JSON.stringify(value)} `);
  const region = flags.text("region") ? `-region=${JSON.stringify(flags.text("region"))} ` : "";
  return `Job Modify Index: ${jobModifyIndex}
To submit the job with version verification run:

${program} job run -check-index ${jobModifyIndex} ${region}${values.join("")}${files.join("")}${path}

When running the job with the check-index flag, the job will only be run if the
job modify index given matches the server-side version. If the index has
changed, another user has modified the job and the plan's results are
potentially invalid.
`;
}

/** Returns an exit code that tells scripts whether allocations would start or stop. */
function exitCode({ diff, annotations }: JobPlanResponse): number {
  if (diff?.type === "None") return 0;
  const hasChanges = Object.values(annotations?.desiredTgUpdates ?? {}).some(
    ({ stop, place, migrate, destructiveUpdate, canary }) => stop + place + migrate + destructiveUpdate + canary > 0,
  );
  return hasChanges ? EXIT_CHANGES : 0;
}
