/** Declares the state of a progressive deployment, and what the proxies of callers report about it. */
import {
  bool,
  type DraftFields,
  float,
  type InferFields,
  int,
  list,
  ref,
  type Struct,
  struct,
  text,
  word,
} from "#core/schema";

/** docs/progressive-delivery.md explains the phases. */
const phases = [
  "preparing",
  "shifting",
  "warming",
  "measuring",
  "waiting",
  "passed",
  "admitting",
  "retiring",
  "stranded",
  "withdrawing",
  "ended",
] as const;
export type ProgressivePhase = (typeof phases)[number];

const samplesFields = {
  requests: int(1),
  errors: int(2),
  p50Ms: int(3, { nullable: true }),
  p99Ms: int(4, { nullable: true }),
};
export interface StepSamples extends InferFields<typeof samplesFields> {}
const StepSamples: Struct<StepSamples, DraftFields<typeof samplesFields>> = struct("StepSamples", samplesFields);

const stepFields = {
  percent: float(1),
  /** This is `pass`, `fail`, `inconclusive` or `skipped`. It is empty before the first check. */
  verdict: text(2),
  reason: text(3),
  canary: ref(4, () => StepSamples, { nullable: true }),
  baseline: ref(5, () => StepSamples, { nullable: true }),
};
export interface ProgressiveStep extends InferFields<typeof stepFields> {}
export const ProgressiveStep: Struct<ProgressiveStep, DraftFields<typeof stepFields>> = struct(
  "ProgressiveStep",
  stepFields,
);

const stateFields = {
  service: text(1),
  /** The version of the job that the baseline runs. */
  baselineVersion: int(2),
  phase: word(3, phases),
  /** The position of the current step in `steps`. During the phase `waiting`, it is the step that needs approval. */
  step: int(4),
  steps: list(
    5,
    ref.of(() => ProgressiveStep),
  ),
  canaryPercent: float(6),
  /** The number of proxies that call the service. `acknowledged` counts those that have applied `canaryPercent`. */
  callers: int(7),
  acknowledged: int(8),
  /** Describes the latest event. */
  message: text(9),
  /** The reason why the new version loses its traffic. It is empty unless the version has failed. */
  failure: text(10),
  /** The rest of what the next leader needs in order to continue. Its format is not part of the API. */
  checkpoint: text(11),
};
export interface ProgressiveState extends InferFields<typeof stateFields> {}
export const ProgressiveState: Struct<ProgressiveState, DraftFields<typeof stateFields>> = struct(
  "ProgressiveState",
  stateFields,
);

/** Whether the new version has passed every step. */
export function hasPassedSteps({ phase, failure }: ProgressiveState): boolean {
  const afterLastStep: ProgressivePhase[] = ["passed", "admitting", "retiring", "ended"];
  return failure === "" && afterLastStep.includes(phase);
}

const trialFields = {
  service: text(1),
  /** An `admitted` canary has passed every step, and gets requests from all callers. */
  role: word(2, ["canary", "baseline", "admitted"] as const),
};
/** The role of an allocation in a progressive deployment. A canary loses it when it is promoted. */
export interface AllocTrial extends InferFields<typeof trialFields> {}
export const AllocTrial: Struct<AllocTrial, DraftFields<typeof trialFields>> = struct("AllocTrial", trialFields);

const countsFields = {
  /** The unanswered requests are not included in `completed` and `errors`. */
  completed: int(1),
  errors: int(2),
  unanswered: int(3),
  /** A histogram in two lists: `answers[i]` requests were answered in `latenciesMs[i]` milliseconds. */
  latenciesMs: list(4, int),
  answers: list(5, int),
};
/** The requests of a proxy to one version since its previous report. */
export interface RequestCounts extends InferFields<typeof countsFields> {}
const RequestCounts: Struct<RequestCounts, DraftFields<typeof countsFields>> = struct("RequestCounts", countsFields);

const reportFields = {
  deploymentId: text(1),
  allocId: text(2),
  /** The service of the allocation to which the proxy belongs. */
  service: text(3),
  /** The share of the canaries that Envoy has acknowledged, or null while it has not acknowledged its routes. */
  appliedPercent: float(4, { nullable: true }),
  refusal: text(5),
  /** Whether the provider of the mesh is unreachable, so that the numbers of instances may be out of date. */
  isOutdated: bool(6),
  healthyCanaries: int(7),
  /** The canaries that the catalogue still hides from callers outside the deployment. */
  hiddenCanaries: int(8),
  /** The healthy instances that are not canaries. */
  healthyOthers: int(9),
  canary: ref(10, () => RequestCounts),
  baseline: ref(11, () => RequestCounts),
  calledService: text(12),
};
export interface CallerReport extends InferFields<typeof reportFields> {}
export const CallerReport: Struct<CallerReport, DraftFields<typeof reportFields>> = struct(
  "CallerReport",
  reportFields,
);

/** The maximum number of reports in one request. */
export const CALLER_REPORTS_MAX = 200;

export const CallerReports = struct("CallerReports", {
  reports: list(
    1,
    ref.of(() => CallerReport),
  ),
});

/** Tells a node how long to wait before its next reports. */
export const CallerReportsResponse = struct("CallerReportsResponse", { pauseMs: int(1) });
