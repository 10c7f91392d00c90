/** The `progressive` block: its arguments, its defaults and its checks. */
import { checkCanaryPlan, defaultPlan, defaultWebhook, isReference, planOfBlock } from "#core/canary";
import {
  isServiceName,
  type Job,
  Progressive,
  ProgressiveCheck,
  type ProgressiveDraft,
  ProgressiveMirror,
  ProgressivePage,
  ProgressiveQuery,
  progressiveServiceOf,
  ProgressiveTester,
  ProgressiveWebhook,
  type TaskGroup,
  type UpdateStrategyDraft,
} from "#core/model";
import { block, list, texts } from "./block.ts";
import { failed, type Problems, quoted, when } from "./problems.ts";

const MAX_ERRORS_DEFAULT = 1;
/** By default, a step may stay inconclusive for at least this many intervals. */
const HOLD_INTERVALS_MIN = 5;
const HOLD_MAX_NS = 168 * 3600e9;
const CALLER_NAMESPACES_MAX = 100;

const withHeaders = { blocks: { headers: texts("headers") } };

const check = block(ProgressiveCheck, "interval timeout failed_checks", {
  label: "name",
  blocks: {
    prometheus: block(ProgressiveQuery, "address query above below", {
      ...withHeaders,
      required: ["address", "query"],
    }),
    web: block(ProgressivePage, "url status", { ...withHeaders, required: ["url"] }),
  },
});

export const progressive = block(
  Progressive,
  "service steps interval warm_up max_hold failed_checks max_errors max_p99 caller_namespaces gates",
  {
    blocks: {
      testers: list("testers", block(ProgressiveTester, "header cookie value")),
      mirror: block(ProgressiveMirror, "percent", { required: ["percent"] }),
      check: list("checks", check),
      webhook: list("webhooks", block(ProgressiveWebhook, "events timeout retries", { ...withHeaders, label: "url" })),
    },
  },
);

/** Fills in the defaults of the `progressive` block in the `update` block of a group. */
export function withProgressiveDefaults(update: UpdateStrategyDraft): UpdateStrategyDraft {
  const written = update.progressive;
  if (!written) return update;
  const intervalNs = written.intervalNs ?? defaultPlan.intervalMs * 1e6;
  const holdNs = Math.min(HOLD_MAX_NS, Math.max(defaultPlan.maxHoldMs * 1e6, HOLD_INTERVALS_MIN * intervalNs));
  const webhooks = written.webhooks?.map((hook) => ({
    ...hook,
    timeoutNs: hook.timeoutNs ?? defaultWebhook.timeoutMs * 1e6,
    retries: hook.retries ?? defaultWebhook.retries,
  }));
  const complete: ProgressiveDraft = {
    ...written,
    steps: written.steps ?? defaultPlan.steps,
    intervalNs,
    warmUpNs: written.warmUpNs ?? defaultPlan.warmUpMs * 1e6,
    maxHoldNs: written.maxHoldNs ?? holdNs,
    maxErrors: written.maxErrors ?? MAX_ERRORS_DEFAULT,
    webhooks: webhooks ?? null,
  };
  return { ...update, canary: update.canary || 1, progressive: complete };
}

export function progressiveProblems(group: TaskGroup, job: Job): Problems {
  const written = group.update?.progressive;
  if (!written) return [];
  return failed("Progressive block", [
    ...when(
      [job.type !== "service", "only a service job can move its traffic in steps"],
      [group.update?.maxParallel === 0, "max_parallel = 0 replaces all instances at once; set it to 1 or more"],
    ),
    ...serviceProblems(group, written.service),
    ...settingProblems(written),
  ]);
}

function serviceProblems(group: TaskGroup, named: string): Problems {
  const service = progressiveServiceOf(group, named);
  if (service)
    return when([!isServiceName(service.name), `the name of service ${quoted(service.name)} cannot contain variables`]);
  const names = (group.services ?? []).filter(({ connect }) => connect?.sidecarService).map(({ name }) => quoted(name));
  if (names.length === 0) return ["the group needs a service with connect { sidecar_service {} }"];
  return [`set service to one of the group's services with a sidecar: ${names.join(", ")}`];
}

function settingProblems(written: Progressive): Problems {
  const { steps, testers, checks, webhooks, callerNamespaces } = written;
  const checked = checkCanaryPlan(planOfBlock(written, { service: "", from: "old", to: "new" }));
  return [
    ...(checked.ok ? [] : [withArgumentNames(checked.failure.message)]),
    ...when(
      [steps?.[0] === 100, "steps: the first share must be below 100, so that the baseline gets requests"],
      [(testers ?? []).some(({ header, cookie }) => header + cookie === ""), "testers: set header or cookie"],
      [(webhooks ?? []).some(({ url }) => isReference(url)), "webhook: a job cannot refer to the secrets of servers"],
      [
        (callerNamespaces ?? []).length > CALLER_NAMESPACES_MAX,
        `caller_namespaces: there may be at most ${CALLER_NAMESPACES_MAX}`,
      ],
    ),
    ...(checks ?? [])
      .filter(({ prometheus, web }) => (prometheus === null) === (web === null))
      .map(({ name }) => `check ${quoted(name)}: write either a prometheus block or a web block`),
  ];
}

/** Rewrites a message about the options of `mesh canary`, such as `-max-hold`, for a job file. */
function withArgumentNames(message: string): string {
  return message
    .replace(/^-gate:/, "gates:")
    .replace("env:NAME, file:PATH, or ", "")
    .replace(/(?<=^| )-([a-z][a-z\d-]*)/g, (_, option: string) => option.replaceAll("-", "_"));
}
