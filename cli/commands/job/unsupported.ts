import { nearest, product, type Result } from "#core/base";
import { builtInDrivers, refuseTaskSettings } from "#core/drivers";
import { explainMissing, type Missing, missingFeatures } from "#core/features";
import { type Diagnostic, renderDiagnostic } from "#core/hcl";
import { Job, JobValidateResponse } from "#core/model";
import { encodeJsonDraft } from "#core/wire";
import type { Context } from "#cli/shell";
import type { ReadJob } from "./job-file.ts";
import { overrideQuery } from "./policies.ts";

/** Asks a server to check a job without registering it. */
export function validateOnServer(context: Context, { job }: ReadJob): Promise<Result<JobValidateResponse>> {
  return context.api.read("job.validate", JobValidateResponse, {
    body: `{"Job":${encodeJsonDraft(Job, job)}}`,
    query: { region: job.region ?? undefined, namespace: job.namespace ?? undefined, ...overrideQuery(context) },
  });
}

/**
 * Describes the blocks and settings that keep a job from running, or returns an empty string if there are none. The
 * server is asked to confirm each feature that seems to be missing, because it may be newer than this program, or know
 * a node that has the driver. If that request fails, all these features count as missing. A caller that has already
 * called `validateOnServer` passes the result as `known`.
 */
export async function explainUnsupported(
  context: Context,
  read: ReadJob,
  known?: Result<JobValidateResponse>,
): Promise<string> {
  // Scripts written for Nomad expect such jobs to be accepted. They get a warning from the server instead.
  if (context.program === product.compatibleName) return "";
  const problems = [...wrongSettings(read), ...(await confirmedProblems(context, read, known))];
  return problems.map((diagnostic) => renderDiagnostic(diagnostic)).join("\n");
}

async function confirmedProblems(
  context: Context,
  read: ReadJob,
  known: Result<JobValidateResponse> | undefined,
): Promise<Diagnostic[]> {
  const missing = missingFeatures(read.job, () => false).filter(({ effect }) => effect === "fails");
  if (missing.length === 0) return [];
  const answer = known ?? (await validateOnServer(context, read));
  if (!answer.ok) return missing.map((each) => diagnosticOf(each, read));
  const warnings = new Map(
    [...answer.value.warnings.matchAll(/^\* (Job\.[^\n]*?): (.*)$/gm)].map(([, field = "", text = ""]) => [
      field,
      text,
    ]),
  );
  const confirmed = missing.filter(({ field }) => warnings.has(field));
  return [
    ...wrongPluginSettings(read, warnings),
    ...confirmed.map((each) => diagnosticOf(each, read, warnings.get(each.field))),
  ];
}

/** Finds the places of the settings that the server has checked against the schemas of plugins. */
function wrongPluginSettings({ job, placeOf }: ReadJob, warnings: ReadonlyMap<string, string>): Diagnostic[] {
  return [...warnings].flatMap(([field, text]) => {
    const [, groupAt, taskAt, key = ""] = /^Job\.TaskGroups\[(\d+)\]\.Tasks\[(\d+)\]\.Config(\..*)?$/.exec(field) ?? [];
    const group = job.taskGroups?.[Number(groupAt)];
    const task = group?.tasks?.[Number(taskAt)];
    if (task === undefined) return [];
    const place = placeOf?.({ group: group?.name ?? "", task: task.name, block: `config${key}` });
    const summary = key === "" ? "Missing required argument" : "Unsupported argument";
    return [{ severity: "error", summary, detail: place ? text : `${field}: ${text}`, ...place } as const];
  });
}

/**
 * Finds settings that a driver would refuse. Without this check, they would fail only on a node, after the job has been
 * registered.
 */
function wrongSettings({ job, placeOf }: ReadJob): Diagnostic[] {
  const tasks = (job.taskGroups ?? []).flatMap((group) =>
    (group.tasks ?? []).map((task) => ({ task, group: group.name ?? "" })),
  );
  return tasks.flatMap(({ task, group }) =>
    refuseTaskSettings(task.driver ?? "", task.config ?? {}).map(({ key, message }) => {
      const place = placeOf?.({ group, task: task.name, block: key === undefined ? "config" : `config.${key}` });
      const summary = key === undefined ? "Missing required argument" : "Unsupported argument";
      return { severity: "error", summary, detail: message, ...place } as const;
    }),
  );
}

/** Warns about the blocks of a job that have no effect in this version of Drover. */
export function warnOfIgnored({ program, io }: Context, { job, placeOf }: ReadJob): void {
  if (program === product.compatibleName) return;
  const ignored = missingFeatures(job, () => true).filter(({ effect }) => effect === "ignored");
  const nameOf = (each: Missing): string =>
    placeOf === undefined ? each.field : `${each.block} (line ${placeOf(each).range.start.line})`;
  for (const each of ignored)
    if (each.explanation !== undefined) io.err(`Warning: ${nameOf(each)}: ${explainMissing(each)}\n`);
  const names = ignored.filter(({ explanation }) => explanation === undefined).map(nameOf);
  if (names.length > 0)
    io.err(
      `Warning: ${product.displayName} ${product.version} does not act on ${[...new Set(names)].join(", ")} yet\n`,
    );
}

/** `warning` is the server's text about the same feature, which may suggest the driver of a plugin. */
function diagnosticOf(missing: Missing, { placeOf }: ReadJob, warning = ""): Diagnostic {
  const text = `${explainMissing(missing)}.`;
  const place = placeOf?.(missing);
  const problem = { severity: "error", detail: place ? text : `${missing.field}: ${text}`, ...place } as const;
  if (missing.driver === undefined) return { ...problem, summary: "Not supported yet" };
  const suggestion = /; did you mean "([^"]+)"\?$/.exec(warning)?.[1] ?? nearest(missing.driver, builtInDrivers);
  const hint = { expected: builtInDrivers, ...(suggestion !== undefined && { suggestion }) };
  return { ...problem, summary: "Driver not available", ...hint };
}
