import { type AutoscalerSettings, policyWarnings } from "#core/autoscaler";
import { err, ok, type Result, withEllipsis } from "#core/base";
import { explainMissing, missingFeatures } from "#core/features";
import {
  type JobValidation,
  multiregionWarnings,
  preferNativeMesh,
  regionalDraft,
  sharedValuesOf,
  validateJob,
  type ValidateOptions,
} from "#core/jobspec";
import { Job, type JobDraft, type Namespace, usedClusters } from "#core/model";
import { jsonReader } from "#core/wire";
import { forbiddenUses } from "./namespace-rules.ts";
import { driverSuggestion, type NodeDrivers, pluginConfigWarnings } from "./plugin-drivers.ts";

/** The maximum total length of the errors of a job, and of its warnings. */
const MESSAGES_LENGTH_MAX = 128 * 1024;

const readDraft = jsonReader(Job, "draft");

export interface Admission {
  readonly job: Job;
  readonly warnings: readonly string[];
}

/** The Consul and Vault clusters in the server's configuration. */
export type KnownClusters = Pick<ValidateOptions, "consulClusters" | "vaultClusters">;

/** The settings `job_max_count`, `job_max_priority` and `job_default_priority` of the server. */
export interface JobLimits {
  readonly countMax: number;
  readonly priorityMax: number;
  readonly priorityDefault: number;
  /** Whether `mesh.provider` is `native`. */
  readonly prefersNativeMesh?: boolean;
  readonly autoscaler?: AutoscalerSettings;
}

export interface AdmissionContext extends KnownClusters {
  readonly limits?: JobLimits;
  readonly region: string;
  /**
   * The namespace from the query or the body. Without one, the namespace of the job itself is used, and then `default`.
   */
  readonly namespace: string | undefined;
  /** The result of `teamOf` for the caller. Teams take turns with the checks of large jobs. */
  readonly team: string;
}

/** Looks up the names that a job may refer to. */
export interface KnownNames {
  readonly newId: () => string;
  readonly namespace: (name: string) => Namespace | undefined;
  readonly hasNodePool: (name: string) => boolean;
  readonly allowsOversubscription: (nodePool: string) => boolean;
  /** Called only for jobs with drivers that this version of Drover does not include. */
  readonly drivers: () => NodeDrivers;
}

const BUILT_IN_POOLS = new Set(["default", "all"]);

/** Returns every problem of a job, and the job as it would be stored. Fails when the job cannot be read at all. */
export function check(
  job: unknown,
  context: AdmissionContext,
  known: KnownNames,
): Result<JobValidation & { readonly hint: string | undefined }> {
  const draft = readDraft(job);
  if (!draft.ok) return draft;
  const namespace = context.namespace ?? (draft.value.namespace || "default");
  const rules = known.namespace(namespace);
  const regional = regionalDraft(draft.value, context.region);
  const nodePool = regional.nodePool || (rules?.nodePoolConfiguration?.default ?? "");
  const { limits } = context;
  const priority = draft.value.priority || (limits?.priorityDefault ?? null);
  // The submitted status is dropped, because only the state machine sets it. A job with an unknown status could not
  // even be planned.
  const checked = validateJob(
    {
      ...(limits?.prefersNativeMesh ? preferNativeMesh(regional) : regional),
      namespace,
      nodePool,
      priority,
      status: null,
    },
    {
      ...(limits && { jobMaxCount: limits.countMax, jobMaxPriority: limits.priorityMax }),
      newId: known.newId,
      namespaceExists: (name) => name === "default" || known.namespace(name) !== undefined,
      namespaceProblems: (stored) => forbiddenUses(rules, stored),
      nodePoolExists: (name) => BUILT_IN_POOLS.has(name) || known.hasNodePool(name),
      allowsOversubscription: known.allowsOversubscription,
      consulClusters: context.consulClusters ?? [],
      vaultClusters: context.vaultClusters ?? [],
    },
  );
  if (checked.fatal !== undefined) return err("invalid", withEllipsis(checked.fatal, MESSAGES_LENGTH_MAX));
  return ok({
    ...checked,
    errors: shortened(checked.errors),
    errorText: withEllipsis(checked.errorText, MESSAGES_LENGTH_MAX),
    job: { ...checked.job, sharedValues: sharedValuesOf(draft.value) },
    hint: checked.errorText === "" ? undefined : clusterHint(checked.job, context),
    warnings: shortened([
      ...checked.warnings,
      ...multiregionWarnings(draft.value),
      ...unsupported(draft.value, known),
      ...pluginConfigWarnings(draft.value, known.drivers),
      ...vaultWarnings(checked.job, context),
      ...(limits?.autoscaler ? policyWarnings(checked.job, limits.autoscaler) : []),
    ]),
  });
}

function shortened(messages: readonly string[]): string[] {
  const shown: string[] = [];
  let room = MESSAGES_LENGTH_MAX;
  for (const message of messages) {
    if (room <= 0) return [...shown, `… and ${messages.length - shown.length} more`];
    shown.push(withEllipsis(message, room));
    room -= message.length;
  }
  return shown;
}

/** A suggestion takes milliseconds, and a job may have thousands of tasks. */
const SUGGESTIONS_MAX = 8;

/**
 * Returns a warning for every unsupported feature that the job uses. These are not errors, because nodes or releases
 * that support the feature may be added later.
 */
function unsupported(job: JobDraft, { drivers }: KnownNames): string[] {
  return missingFeatures(job, (name) => drivers().has(name))
    .filter(({ effect }) => effect === "fails")
    .map((missing, at) => {
      const suggestion =
        missing.driver === undefined || at >= SUGGESTIONS_MAX ? "" : driverSuggestion(missing.driver, drivers());
      return `${missing.field}: ${explainMissing(missing)}${suggestion}`;
    });
}

/**
 * Warns if a job uses Vault and the servers have no vault block. This is not an error, because only the nodes talk to
 * Vault.
 */
function vaultWarnings(job: Job, { vaultClusters = [] }: KnownClusters): string[] {
  const usesVault = job.taskGroups?.some(({ tasks }) => tasks?.some(({ vault }) => vault?.cluster === "default"));
  if (!usesVault || vaultClusters.includes("default")) return [];
  return ["The job uses Vault, but the servers have no vault block. It runs only on nodes that have one"];
}

/**
 * Returns a hint for a job that uses an unknown cluster. The error itself has Nomad's wording, which does not say what
 * a user of Drover must do.
 */
function clusterHint(job: Job, known: KnownClusters): string | undefined {
  const used = (job.taskGroups ?? []).map(usedClusters);
  for (const system of ["consul", "vault"] as const) {
    const names = ["default", ...(known[`${system}Clusters`] ?? [])];
    const unknown = used.flatMap((each) => each[system]).find((name) => !names.includes(name));
    if (unknown !== undefined)
      return `Drover supports several clusters: add a ${system} block with name = ${JSON.stringify(unknown.slice(0, 128))} to the servers and clients`;
  }
  return undefined;
}
