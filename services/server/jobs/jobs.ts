import { err, ok, type Result, uuidFrom } from "#core/base";
import type { JobVersionTagging, SchedulerConfigure } from "#core/fsm";
import { listed, type ParseRequest, warningText } from "#core/jobspec";
import {
  type Evaluation,
  type EvaluationTrigger,
  isParent,
  Job,
  type JobExplanation,
  type JobPlanResponse,
  type JobSubmission,
  type JobValidateResponse,
  type JobVersionTag,
  newEvaluation,
} from "#core/model";
import { allowsOversubscription } from "#core/scheduler";
import { decodeBinary } from "#core/wire";
import {
  type Admission,
  type AdmissionContext,
  check,
  type JobLimits,
  type KnownClusters,
  type KnownNames,
} from "./admission.ts";
import { dispatchChange, launchChange, registrationChange, scalingChange, stabilityChange } from "./changes.ts";
import { isCostlyToCheck } from "./check-cost.ts";
import type { CheckedJob } from "./check-text.ts";
import type { JobChecker } from "./checker.ts";
import type { JobComparer } from "./comparer.ts";
import { explain, type ExplainRequest } from "./explain.ts";
import { type GatewayPorts, hasGateway, writeGateways } from "./gateways.ts";
import { type Dispatch, dispatch, forceLaunch, type Launched, type StatePorts } from "./launch.ts";
import { refuseForbidden } from "./namespace-rules.ts";
import type { ParseOutcome } from "./parse-text.ts";
import type { JobParser } from "./parser.ts";
import { planJob } from "./plan.ts";
import { driversOf, type NodeDrivers } from "./plugin-drivers.ts";
import { type AdmissionPolicies, refusalOf, type Submitter } from "./policies.ts";
import { humanBytes, refuseEvaluation, refuseKindChange, refuseOverQuota, refuseSystemScaling } from "./refusals.ts";
import { type Registered, scale, type Scaling } from "./scale.ts";

export interface JobsPorts extends StatePorts, GatewayPorts {
  readonly parser: JobParser;
  readonly checker: JobChecker;
  readonly comparer: JobComparer;
  readonly policies: AdmissionPolicies;
  readonly clusters?: KnownClusters;
  readonly limits: JobLimits;
  /** Refuses a job whose progressive deployment would make the servers call a forbidden address. */
  readonly refuseDestinations?: (job: Job) => Result<never> | undefined;
  /** Resolves in the next turn of the event loop, so that other work can be done in between. */
  readonly nextTurn: () => Promise<void>;
  /** The setting `server.job_max_source_size`, in bytes. */
  readonly maxSourceBytes: number;
  /** The setting `server.job_tracked_versions`. */
  readonly trackedVersions: number;
}

interface Submitted {
  readonly submitter: Submitter;
}

/** A job in its stored form, with the options of its registration. */
export interface Registration extends Submitted {
  readonly job: Job;
  readonly warnings: readonly string[];
  readonly submission: JobSubmission | null;
  readonly enforceIndex: boolean;
  readonly jobModifyIndex: number;
  readonly preserveCounts: boolean;
  readonly preserveResources: boolean;
  readonly evalPriority: number;
}

type Operation = "register" | "revert";
type Rehearsed = Pick<Registration, "job" | "submission" | "warnings">;

export interface Reversion extends Submitted {
  readonly namespace: string;
  readonly jobId: string;
  readonly version: number;
  /** The version that the job must have now, if the caller has named one. */
  readonly priorVersion: number | undefined;
}

export interface VersionMark {
  readonly namespace: string;
  readonly jobId: string;
  readonly version: number;
}

export interface Tagging {
  readonly namespace: string;
  readonly jobId: string;
  readonly name: string;
  readonly description: string;
  readonly version: number | undefined;
}

export interface Tagged {
  readonly index: number;
  readonly tag: JobVersionTag | null;
}

export interface Deregistration {
  readonly namespace: string;
  readonly jobId: string;
  readonly purge: boolean;
  readonly evalPriority: number;
  readonly noShutdownDelay: boolean;
}

/** The changes that registering a job would cause. */
export interface Planned {
  readonly plan: JobPlanResponse;
  /** The diff against the current version as JSON, or `null` if the caller has not asked for it. */
  readonly diff: string;
}

/** The operations on jobs that the API offers, from parsing and planning to registering and stopping. */
export class Jobs {
  readonly #ports: JobsPorts;

  constructor(ports: JobsPorts) {
    this.#ports = ports;
  }

  /** Parses the text of a job in a separate process, with limits on time and memory. */
  parse(request: ParseRequest, team: string): Promise<Result<ParseOutcome>> {
    return this.#ports.parser.parse(request, team);
  }

  /** Applies defaults and checks a job. `sent` is the parsed JSON, and `body` is the text of the whole request. */
  async admit(sent: unknown, context: AdmissionContext, body: string): Promise<Result<Admission>> {
    const admitted = await this.#complete(sent, context, body);
    if (!admitted.ok) return admitted;
    const { job } = admitted.value;
    return refuseSystemScaling(job) ?? this.#ports.refuseDestinations?.(job) ?? admitted;
  }

  async #complete(sent: unknown, context: AdmissionContext, body: string): Promise<Result<Admission>> {
    const checked = await this.#check(sent, context, body, true);
    if (!checked.ok) return checked;
    const { job, errorText, warnings, hint } = checked.value;
    return job ? ok({ job, warnings }) : err("invalid", errorText, { hint });
  }

  /** Checks a job, in a separate process if it is large. The result contains the job only if it is valid. */
  async #check(
    sent: unknown,
    context: AdmissionContext,
    body: string,
    wantsJob: boolean,
  ): Promise<Result<Omit<CheckedJob, "job"> & { readonly job: Job | undefined }>> {
    const isCostly = isCostlyToCheck(sent, body.length);
    const whole = { ...context, ...this.#ports.clusters, limits: this.#ports.limits };
    const checked = isCostly ? await this.#checkLarge(whole, body, wantsJob) : check(sent, whole, this.#known());
    if (!checked.ok) return checked;
    const { job, errorText } = checked.value;
    if (job === undefined || errorText !== "") return ok({ ...checked.value, job: undefined });
    const decoded = job instanceof Uint8Array ? decodeBinary(Job, job) : ok(job);
    return decoded.ok ? ok({ ...checked.value, job: this.#withOrigin(decoded.value) }) : decoded;
  }

  /**
   * Replaces the parent and dispatch fields of a submitted job with the stored ones. Only a launch may create a child.
   * Otherwise, any job could pose as the child of another job, and block the launches of that parent.
   */
  #withOrigin(job: Job): Job {
    const known = this.#ports.store().job(job.namespace, job.id);
    const { parentId = "", dispatched = false, dispatchIdempotencyToken = "" } = known ?? {};
    return { ...job, parentId, dispatched, dispatchIdempotencyToken };
  }

  #known(): KnownNames {
    const { store, random } = this.#ports;
    let drivers: NodeDrivers | undefined;
    return {
      newId: () => uuidFrom(random),
      namespace: (name) => store().namespaces.get(name),
      hasNodePool: (name) => store().nodePools.get(name) !== undefined,
      allowsOversubscription: (pool) => allowsOversubscription(store(), pool),
      // Finding the drivers scans all nodes, so it is done on demand and only once.
      drivers: () => (drivers ??= driversOf(store())),
    };
  }

  /**
   * Checks a large job in a separate process. The process parses the text again, which is cheaper than copying the parsed
   * job to it.
   */
  #checkLarge(context: AdmissionContext, body: string, wantsJob: boolean): Promise<Result<CheckedJob>> {
    const { store, checker } = this.#ports;
    const namespaces = [...store().namespaces.values()];
    const nodePools = [...store().nodePools.values()].map(({ name }) => name);
    const oversubscribedPools = nodePools.filter((pool) => allowsOversubscription(store(), pool));
    const drivers = driversOf(store());
    return checker.check({ body, context, namespaces, nodePools, oversubscribedPools, drivers, wantsJob });
  }

  /**
   * Returns the problems of a job. The settings of built-in drivers are not checked here, and those of plugins only
   * cause warnings. Nomad sets `driverConfigValidated` to true in every answer, so this does too.
   */
  async validate(
    job: unknown,
    context: AdmissionContext,
    body: string,
    submitter: Submitter,
    knownWarnings: readonly string[],
  ): Promise<Result<JobValidateResponse>> {
    const { store, policies } = this.#ports;
    const checked = await this.#check(job, context, body, store().admissionPolicies.rows.size > 0);
    if (!checked.ok) return checked;
    const verdict = checked.value.job
      ? await policies.preview(checked.value.job, submitter)
      : ok({ errors: [], warnings: [] });
    if (!verdict.ok) return verdict;
    const errors = [...checked.value.errors, ...verdict.value.errors];
    return ok({
      driverConfigValidated: true,
      validationErrors: errors.length === 0 ? null : errors,
      error: errors.length === 0 ? "" : listed(errors),
      warnings: warningText([...checked.value.warnings, ...knownWarnings, ...verdict.value.warnings]),
    });
  }

  /** Predicts the changes that registering the job would cause. */
  async plan(
    { job, warnings: own }: Admission,
    wants: Readonly<Record<"diff" | "explain", boolean>>,
    submitter: Submitter,
  ): Promise<Result<Planned>> {
    const { store, comparer, policies } = this.#ports;
    const verdict = await policies.preview(job, submitter);
    if (!verdict.ok) return verdict;
    const warnings = [...own, ...verdict.value.warnings];
    const existing = store().job(job.namespace, job.id);
    const refusal =
      refusalOf(verdict.value) ?? (existing?.type === job.type ? undefined : refuseKindChange(existing, job));
    if (refusal) return refusal;
    const plan = await planJob(job, { ...this.#ports, store: store(), warnings, explain: wants.explain });
    if (!wants.diff) return ok({ plan, diff: "null" });
    const diffs = await comparer.compare([[existing ?? null, job]], plan.annotations);
    return diffs.ok ? ok({ plan, diff: diffs.value.slice(1, -1) }) : diffs;
  }

  /** Explains why all or part of a job does not run. It calls `nextTurn` to yield to other work. */
  explain(
    question: ExplainRequest,
    nextTurn: () => Promise<void>,
    signal: AbortSignal,
  ): Promise<Result<JobExplanation>> {
    const { store, clock, jobBytesMax } = this.#ports;
    return explain(question, { store: store(), clock, nextTurn, signal, jobBytesMax: jobBytesMax?.() });
  }

  /** Returns the differences between the versions of each pair as a JSON list. */
  compare(pairs: readonly (readonly [old: Job | null, current: Job])[]): Promise<Result<string>> {
    return this.#ports.comparer.compare(pairs);
  }

  /** Returns the registration that makes an earlier version of a job its next version. */
  reversion({ namespace, jobId, version, priorVersion, submitter }: Reversion): Result<Registration> {
    const store = this.#ports.store();
    const current = store.job(namespace, jobId);
    const place = `job ${JSON.stringify(jobId)} in namespace ${JSON.stringify(namespace)}`;
    if (!current) return err("invalid", `job ${JSON.stringify(jobId)} not found`);
    if (priorVersion !== undefined && current.version !== priorVersion)
      return err("invalid", `Current job has version ${current.version}; enforcing version ${priorVersion}`);
    const wanted = store.jobVersion(namespace, jobId, version);
    const hint = "`drover job history` lists the versions of a job";
    if (!wanted) return err("invalid", `${place} at version ${version} not found`, { hint });
    if (version === current.version) return err("invalid", "can't revert to current version", { hint });
    return ok({
      submitter,
      job: { ...wanted, stop: false, stable: false, submitTimeMs: 0, versionTag: null },
      warnings: [],
      submission: store.submission(namespace, jobId, version) ?? null,
      enforceIndex: true,
      jobModifyIndex: current.jobModifyIndex,
      preserveCounts: false,
      preserveResources: false,
      evalPriority: 0,
    });
  }

  /** Marks a version as stable or not. Returns the index of the write. */
  setStable(
    mark: VersionMark & { readonly stable: boolean },
    submitter: Submitter,
  ): Promise<Result<{ readonly index: number }>> {
    const { store, policies, propose } = this.#ports;
    const change = () => stabilityChange(store().versionsOf(mark.namespace, mark.jobId), mark);
    return policies.enforce(mark.namespace, submitter, change, () => propose({ name: "jobStability", payload: mark }));
  }

  /** Attaches a name to a version of a job. Without `version`, the newest version is tagged. */
  async tag(tagging: Tagging): Promise<Result<Tagged>> {
    const { namespace, jobId, name, version } = tagging;
    const refusal = this.#refuseSize(namespace, "version");
    if (refusal) return refusal;
    const written = await this.#writeTag({
      ...tagging,
      version: version ?? 0,
      latest: version === undefined,
      remove: false,
    });
    if (!written.ok) return written;
    const versions = this.#ports.store().versionsOf(namespace, jobId);
    const tag = versions.find((job) => job.versionTag?.name === name)?.versionTag ?? null;
    return ok({ index: written.value.index, tag });
  }

  /** Removes a name from the version that has it. */
  async untag(tagging: Omit<Tagging, "version" | "description">): Promise<Result<Tagged>> {
    const written = await this.#writeTag({ ...tagging, description: "", version: 0, latest: false, remove: true });
    return written.ok ? ok({ index: written.value.index, tag: null }) : written;
  }

  #writeTag(tagging: Omit<JobVersionTagging, "trackedVersions">): Promise<Result<{ readonly index: number }>> {
    const { trackedVersions } = this.#ports;
    return this.#ports.propose({ name: "jobVersionTagging", payload: { ...tagging, trackedVersions } });
  }

  /** Changes the settings of the schedulers. */
  configureScheduler(change: SchedulerConfigure): Promise<Result<{ readonly index: number }>> {
    return this.#ports.propose({ name: "schedulerConfigure", payload: change });
  }

  register(registration: Registration, operation: Operation = "register"): Promise<Result<Registered>> {
    return this.#whenAllowed(registration, operation, (allowed) => this.#register(allowed));
  }

  /**
   * Runs all checks of a registration, and returns what it would store. It also refuses a job that exceeds its quota,
   * because a rollout across regions should not begin if it cannot complete.
   */
  async rehearse(registration: Registration, operation: Operation): Promise<Result<Rehearsed>> {
    const allowed = await this.#whenAllowed(registration, operation, (each) => Promise.resolve(ok(each)));
    if (!allowed.ok) return allowed;
    const store = this.#ports.store();
    const { namespace, id } = allowed.value.job;
    const { job } = registrationChange(store.job(namespace, id), allowed.value, operation);
    const needsPlan = store.quotas.of(namespace) !== undefined && !isParent(job);
    const plan = needsPlan ? await planJob(job, { ...this.#ports, store, warnings: [], explain: false }) : undefined;
    return (plan && refuseOverQuota(plan)) ?? ok({ job, ...this.#keepSource(allowed.value) });
  }

  /** Writes the gateway entries of a job that all its regions have accepted. Returns the failure, if there is one. */
  async prepareGateways(job: Job): Promise<Result<never> | undefined> {
    return hasGateway(job) ? writeGateways({ job, enforceIndex: false, jobModifyIndex: 0 }, this.#ports) : undefined;
  }

  #whenAllowed<T>(
    registration: Registration,
    operation: Operation,
    act: (allowed: Registration) => Promise<Result<T>>,
  ): Promise<Result<T>> {
    const { job: sent, submitter } = registration;
    const change = () => registrationChange(this.#ports.store().job(sent.namespace, sent.id), registration, operation);
    // Write the job that the policies checked. If the stored job is purged in the meantime, the preserved counts and
    // resources would otherwise be replaced with unchecked ones.
    return this.#ports.policies.enforce(sent.namespace, submitter, change, async ({ job = sent, warnings }) => {
      const known = this.#ports.store().job(job.namespace, job.id);
      const refusal =
        this.refusePriority(registration.evalPriority) ??
        this.#refuseSize(job.namespace, known ? "version" : "job") ??
        // A reverted version must be checked again, because the rules of the namespace may have changed since.
        refuseForbidden(this.#ports.store().namespaces.get(job.namespace), job) ??
        refuseKindChange(known, job);
      return refusal ?? act({ ...registration, job, warnings: [...registration.warnings, ...warnings] });
    });
  }

  async #register(registration: Registration): Promise<Result<Registered>> {
    const { job } = registration;
    const refusal = hasGateway(job) && (await writeGateways(registration, this.#ports));
    if (refusal) return refusal;
    const { submission, warnings } = this.#keepSource(registration);
    const evaluation = isParent(job) ? null : this.#evaluation(job, "job-register", registration.evalPriority);
    const { enforceIndex, jobModifyIndex, preserveCounts, preserveResources } = registration;
    const written = await this.#ports.propose({
      name: "jobRegister",
      payload: {
        // The state machine determines the status, whatever the request contains.
        job: { ...job, status: "" },
        submission,
        evaluation,
        enforceIndex,
        jobModifyIndex,
        preserveCounts,
        preserveResources,
        trackedVersions: this.#ports.trackedVersions,
      },
    });
    if (!written.ok) return written;
    const { index, outcome } = written.value;
    return ok({
      evalId: evaluation?.id ?? "",
      index,
      evalCreateIndex: evaluation ? index : 0,
      jobModifyIndex: outcome.jobModifyIndex ?? index,
      warnings,
    });
  }

  async deregister(request: Deregistration): Promise<Result<Registered>> {
    const refusal = this.refusePriority(request.evalPriority);
    if (refusal) return refusal;
    const { namespace, jobId, purge, noShutdownDelay } = request;
    const job = this.#ports.store().job(namespace, jobId);
    const none = { evalId: "", index: 0, evalCreateIndex: 0, jobModifyIndex: 0, warnings: [] };
    if (!job) return ok(none);
    // Every stop adds a version.
    const excess = job.stop && !purge ? this.#refuseSize(namespace, "version") : undefined;
    if (excess) return excess;
    const evaluation = isParent(job) ? null : this.#evaluation(job, "job-deregister", request.evalPriority);
    const written = await this.#ports.propose({
      name: "jobDeregister",
      payload: { namespace, jobId, purge, evaluation, noShutdownDelay, trackedVersions: this.#ports.trackedVersions },
    });
    if (!written.ok) return written;
    const { index } = written.value;
    return ok({ evalId: evaluation?.id ?? "", index, evalCreateIndex: index, jobModifyIndex: index, warnings: [] });
  }

  /** Creates an evaluation of a job without changing the job. */
  async evaluate(namespace: string, jobId: string, forcesRetry = false): Promise<Result<Registered>> {
    const job = this.#ports.store().job(namespace, jobId);
    if (!job) return err("invalid", "job not found");
    const refusal = refuseEvaluation(job) ?? this.#refuseSize(namespace, "version");
    if (refusal) return refusal;
    const evaluation = { ...this.#evaluation(job, "job-register", 0), jobModifyIndex: job.modifyIndex };
    const name = forcesRetry ? "forcedRetry" : "evaluationUpdate";
    const written = await this.#ports.propose({ name, payload: { evaluations: [evaluation] } });
    if (!written.ok) return written;
    const { index } = written.value;
    return ok({ evalId: evaluation.id, index, evalCreateIndex: index, jobModifyIndex: job.modifyIndex, warnings: [] });
  }

  /** Changes the count of a group. */
  scale({ submitter, ...scaling }: Scaling & Submitted): Promise<Result<Registered>> {
    const { store, policies, trackedVersions, limits } = this.#ports;
    const isOwnEvent = scaling.count === null && submitter.requester.kind === "autoscaler";
    const refusal = isOwnEvent ? undefined : this.#refuseSize(scaling.namespace, "version");
    if (refusal) return Promise.resolve(refusal);
    const change = () => scalingChange(store().job(scaling.namespace, scaling.jobId), scaling);
    return policies.enforce(scaling.namespace, submitter, change, async ({ warnings }) =>
      withWarnings(await scale(this.#ports, scaling, trackedVersions, limits.countMax), warnings),
    );
  }

  /** Launches a periodic job now, whatever its schedule says. */
  forceLaunch(namespace: string, jobId: string, submitter: Submitter): Promise<Result<Launched>> {
    const change = () => launchChange(this.#ports.store().job(namespace, jobId));
    const launch = async () => this.#refuseSize(namespace, "job") ?? forceLaunch(this.#ports, namespace, jobId);
    return this.#ports.policies.enforce(namespace, submitter, change, launch);
  }

  /** Creates a job from a parameterized one. */
  dispatch(request: Dispatch & Submitted): Promise<Result<Launched & Pick<Registered, "warnings">>> {
    const change = () => dispatchChange(this.#ports.store().job(request.namespace, request.jobId), request);
    return this.#ports.policies.enforce(request.namespace, request.submitter, change, async ({ warnings }) =>
      withWarnings(await dispatch(this.#ports, request, this.#ports.limits.priorityMax), warnings),
    );
  }

  #refuseSize(namespace: string, kind: "job" | "version"): Result<never> | undefined {
    return this.#ports.store().jobSizes.refusal(namespace, kind, this.#ports.jobBytesMax?.());
  }

  #evaluation(job: Job, triggeredBy: EvaluationTrigger, evalPriority: number): Evaluation {
    const { clock, random } = this.#ports;
    const priority = evalPriority || job.priority;
    return newEvaluation({ ...job, priority }, triggeredBy, { id: uuidFrom(random), nowMs: clock.nowMs() });
  }

  /** Drops the source of a job if it is too large, and adds a warning to the answer. */
  #keepSource({ submission, warnings }: Registration): Pick<Registration, "submission" | "warnings"> {
    const bytes = Buffer.byteLength(submission?.source ?? "");
    if (bytes <= this.#ports.maxSourceBytes) return { submission, warnings };
    const warning = `job source size of ${humanBytes(bytes)} exceeds maximum of ${humanBytes(this.#ports.maxSourceBytes)} and will be discarded`;
    return { submission: null, warnings: [...warnings, warning] };
  }

  refusePriority(priority: number): Result<never> | undefined {
    const { priorityMax } = this.#ports.limits;
    if (priority >= 0 && priority <= priorityMax) return undefined;
    return err("bad_request", `Eval priority must be between 1 and ${priorityMax} inclusively`, {
      field: "EvalPriority",
    });
  }
}

function withWarnings<T>(result: Result<T>, warnings: readonly string[]): Result<T & Pick<Registered, "warnings">> {
  return result.ok ? ok({ ...result.value, warnings }) : result;
}
