import { type Job, type JobDraft, JOB_COUNT_MAX, PRIORITY_MAX } from "#core/model";
import { multiregionProblems } from "./multiregion.ts";
import { serverForm } from "./mutate.ts";
import { nameFaults } from "./names.ts";
import { listed, type Problems, quoted, when } from "./problems.ts";
import type { StoreOptions } from "./stored-job.ts";
import { storedJob } from "./stored-job.ts";
import { ambiguousNative, connectGroupProblems, exposeProblems } from "./validate-connect.ts";
import { jobProblems } from "./validate-job.ts";
import { sizeProblems } from "./validate-size.ts";
import { jobWarnings, warningText } from "./warnings.ts";

/** The facts about the region that validation needs. Without an `…Exists` function, any name is assumed to exist. */
export interface ValidateOptions extends StoreOptions {
  readonly namespaceExists?: (name: string) => boolean;
  /** Returns an error for each feature that the job uses but its namespace forbids. */
  readonly namespaceProblems?: (job: Job) => Problems;
  readonly nodePoolExists?: (name: string) => boolean;
  /** Lists the Vault and Consul clusters that the agents know, apart from "default". */
  readonly vaultClusters?: readonly string[];
  readonly consulClusters?: readonly string[];
  readonly allowsOversubscription?: (nodePool: string) => boolean;
  /** The highest priority that a job may have. The default is 100. */
  readonly jobMaxPriority?: number;
  /** The maximum sum of the counts of a job's groups. The default is `JOB_COUNT_MAX`. */
  readonly jobMaxCount?: number;
}

export interface JobValidation {
  /** Holds the job as it would be stored. */
  readonly job: Job;
  /** Lists the error messages, nested as in Nomad's API. */
  readonly errors: Problems;
  readonly warnings: Problems;
  /** Combines all errors into one message, which is empty if there are none. */
  readonly errorText: string;
  readonly warningText: string;
  /** Says why the job cannot be brought into its stored form. It is absent if it can. */
  readonly fatal?: string;
}

/** Completes and checks a job. Commands, `/v1/validate/job` and the registration of jobs all use this. */
export function validateJob(draft: JobDraft, options: ValidateOptions): JobValidation {
  const fatal = ambiguousNative(storedJob(draft, options));
  const job = serverForm(draft, options);
  const errors = [
    ...connectGroupProblems(job),
    ...exposeProblems(job),
    ...integrationProblems(job, options),
    ...placeProblems(job, options),
    ...(options.namespaceProblems?.(job) ?? []),
    ...nameProblems(job),
    ...jobProblems(job),
    ...limitProblems(job, options),
    ...sizeProblems(job),
    ...multiregionProblems(draft),
    ...featureProblems(job),
  ];
  const warnings = [...jobWarnings(job), ...oversubscriptionWarnings(job, options)];
  const errorText = errors.length === 0 ? "" : listed(errors);
  const result = { job, errors, warnings, errorText, warningText: warningText(warnings) };
  return fatal === undefined ? result : { ...result, fatal };
}

function tasksOf(
  job: Job,
): { task: NonNullable<NonNullable<Job["taskGroups"]>[number]["tasks"]>[number]; group: string }[] {
  return (job.taskGroups ?? []).flatMap((group) => (group.tasks ?? []).map((task) => ({ task, group: group.name })));
}

function integrationProblems(job: Job, options: ValidateOptions): Problems {
  const vaults = tasksOf(job).flatMap(({ task }) => (task.vault === null ? [] : [{ task, vault: task.vault }]));
  const known = options.vaultClusters ?? [];
  const unknown = vaults.filter(({ vault }) => vault.cluster !== "default" && !known.includes(vault.cluster));
  const consul = [
    ...(job.taskGroups ?? []).flatMap((group) => [
      group.consul?.cluster,
      ...(group.services ?? []).map((item) => item.cluster),
    ]),
    ...tasksOf(job).flatMap(({ task }) => [task.consul?.cluster, ...(task.services ?? []).map((item) => item.cluster)]),
  ].filter((cluster) => cluster !== undefined && cluster !== "" && cluster !== "default");
  const knownConsul = options.consulClusters ?? [];
  return [
    ...unknown.flatMap(({ task, vault }) => [
      `Vault ${quoted(vault.cluster)} not enabled but used in the job`,
      ...when([
        !task.identities?.some((identity) => identity.name === `vault_${vault.cluster}`),
        `Task ${task.name} uses Vault cluster ${vault.cluster} but does not have an identity named vault_${vault.cluster} and no default identity is provided in agent configuration`,
      ]),
    ]),
    ...when([
      consul.some((cluster) => !knownConsul.includes(cluster as string)),
      "non-default Consul cluster requires Nomad Enterprise",
    ]),
  ];
}

function nameProblems(job: Job): Problems {
  return nameFaults(job).flatMap(({ field, text, isKnown }) => (isKnown ? [] : [`${field}: ${text}`]));
}

function placeProblems(job: Job, { namespaceExists, nodePoolExists }: ValidateOptions): Problems {
  const missing = (what: string, name: string): string =>
    `job ${quoted(job.id)} is in nonexistent ${what} ${quoted(name)}`;
  return when(
    [namespaceExists?.(job.namespace) === false, missing("namespace", job.namespace)],
    [nodePoolExists?.(job.nodePool) === false, missing("node pool", job.nodePool)],
  );
}

function limitProblems(job: Job, options: ValidateOptions): Problems {
  const highest = options.jobMaxPriority ?? PRIORITY_MAX;
  const total = (job.taskGroups ?? []).reduce((sum, group) => sum + Math.max(0, group.count), 0);
  const canaries = (job.taskGroups ?? []).reduce((sum, { update }) => sum + Math.max(0, update?.canary ?? 0), 0);
  const most = options.jobMaxCount ?? JOB_COUNT_MAX;
  return when(
    [job.priority < 0 || job.priority > highest, `job priority must be between [1, ${highest}]`],
    [total > most, `total count was greater than configured job_max_count: ${total} > ${most}`],
    [canaries > most, `total number of canaries was greater than configured job_max_count: ${canaries} > ${most}`],
  );
}

function featureProblems(job: Job): Problems {
  const tasks = tasksOf(job);
  const asksNuma = tasks.some(({ task }) => !["none", undefined].includes(task.resources?.numa?.affinity));
  return when([asksNuma, "numa scheduling requires Nomad Enterprise"]);
}

function oversubscriptionWarnings(job: Job, options: ValidateOptions): Problems {
  if (options.allowsOversubscription?.(job.nodePool)) return [];
  return tasksOf(job).flatMap(({ task, group }) =>
    when([
      (task.resources?.memoryMaxMb ?? 0) !== 0,
      `Memory oversubscription is not enabled; Task "${group}.${task.name}" memory_max value will be ignored. Update the Scheduler Configuration to allow oversubscription.`,
    ]),
  );
}
