import type { Job, TaskGroup } from "#core/model";
import { type AutoscalerSettings, defaultSettings, type ScalingPlan } from "./plan.ts";
import { readCheck } from "./read-check.ts";
import { BLOCKS_MAX, type PolicyProblems, quote, Section } from "./section.ts";

const INTERVAL_MIN_MS = 1000;
const INTERVAL_MAX_MS = 86_400_000;

/** Says whether the region acts on a policy. If it does not, `reason` says why. */
export type Standing =
  | { readonly state: "active"; readonly plan: ScalingPlan; readonly warnings: readonly string[] }
  | { readonly state: "disabled" | "external"; readonly reason: string; readonly warnings?: readonly string[] }
  | { readonly state: "invalid"; readonly reason: string; readonly errors: readonly string[] };

type JobName = Pick<Job, "namespace" | "id">;
type Group = Pick<TaskGroup, "name" | "scaling">;

/** Reads the policy of a group. The result is undefined if it has no checks, and so only limits the count. */
export function readPolicy(job: JobName, group: Group, settings: AutoscalerSettings): Standing | undefined {
  const problems: PolicyProblems = { errors: [], warnings: [], foreign: [] };
  const policy = new Section(group.scaling?.policy ?? {}, "scaling.policy", "", problems);
  if (!policy.has("check")) return undefined;
  const owner = policy.choice("autoscaler", ["builtin", "external"]);
  if (owner === "external") return { state: "external", reason: 'the policy says autoscaler = "external"' };
  if (!group.scaling?.enabled) return { state: "disabled", reason: "the scaling block says enabled = false" };
  if (settings.mode === "off") return { state: "external", reason: 'the servers say autoscaler { mode = "off" }' };
  if (settings.mode === "opt-in" && owner !== "builtin")
    return { state: "external", reason: 'the servers act only on policies that say autoscaler = "builtin"' };
  const isDryRun = readDryRun(policy, { Namespace: job.namespace, Job: job.id, Group: group.name });
  const plan = { ...readPlan(policy, job.namespace, settings), isDryRun, insists: owner === "builtin" };
  policy.warnOfUnknown();
  return standingOf(plan, problems);
}

function standingOf(plan: ScalingPlan, { errors, warnings, foreign: [reason] }: PolicyProblems): Standing {
  // A policy for another autoscaler may follow other rules, so its errors are not reported.
  if (reason !== undefined) {
    const advice = 'write autoscaler = "external" in the policy if that is intended';
    const warning = `scaling.policy: is left to another autoscaler, because ${reason}; ${advice}`;
    return { state: "external", reason, warnings: [warning] };
  }
  return errors.length > 0
    ? { state: "invalid", reason: errors.join("; "), errors }
    : { state: "active", plan, warnings };
}

function readPlan(
  policy: Section,
  namespace: string,
  settings: AutoscalerSettings,
): Omit<ScalingPlan, "isDryRun" | "insists"> {
  const sources = settings.sources
    .filter(({ namespaces }) => namespaces.includes("*") || namespaces.includes(namespace))
    .map(({ name }) => name);
  const failsByDefault = policy.choice("on_check_error", ["fail", "ignore"]) === "fail";
  const blocks = policy.blocks("check");
  if (blocks.length > BLOCKS_MAX) policy.problems.foreign.push(`the region runs at most ${BLOCKS_MAX} checks`);
  const intervalMs = policy.durationMs("evaluation_interval") ?? settings.intervalMs;
  const cooldownMs = policy.durationMs("cooldown") ?? settings.cooldownMs;
  return {
    intervalMs: Math.min(INTERVAL_MAX_MS, Math.max(INTERVAL_MIN_MS, intervalMs)),
    cooldownMs,
    upCooldownMs: policy.durationMs("cooldown_on_scale_up") ?? cooldownMs,
    checks: blocks.slice(0, BLOCKS_MAX).flatMap((block) => readCheck(block, sources, failsByDefault) ?? []),
  };
}

/** Reads `dry-run` from the policy and its target, and notes a target that is not the policy's own group. */
function readDryRun(policy: Section, own: Readonly<Record<string, string>>): boolean {
  const targets = policy.blocks("target");
  if (targets.length > BLOCKS_MAX) policy.problems.foreign.push(`the region reads at most ${BLOCKS_MAX} targets`);
  for (const target of targets) {
    const isOwnGroup = Object.entries(own).every(([key, name]) => (target.text(key) ?? name) === name);
    if (!["nomad-target", "nomad"].includes(target.label) || !isOwnGroup)
      policy.problems.foreign.push(`the target ${quote(target.label)} is not the group itself`);
  }
  const isDryRun = [policy, ...targets].map((each) => each.choice("dry-run", ["true", "false"])).includes("true");
  for (const target of targets) target.warnOfUnknown();
  return isDryRun;
}

/** Returns the errors of a policy. They do not depend on the servers, so that a job can be validated without any. */
export function policyErrors(job: JobName, group: Group): string[] {
  const standing = readPolicy(job, group, { ...defaultSettings, sources: [{ name: "prometheus", namespaces: ["*"] }] });
  return standing?.state === "invalid" ? standing.errors.map((text) => inGroup(group, text)) : [];
}

/** Tells the author of a job about the parts of its policies that these servers will not act on. */
export function policyWarnings(job: Job, settings: AutoscalerSettings): string[] {
  return (job.taskGroups ?? []).flatMap((group) => {
    const standing = readPolicy(job, group, settings);
    if (!standing) return misspeltChecks(group);
    const texts = (standing.state === "invalid" ? standing.errors : standing.warnings) ?? [];
    const errors = texts.length === 0 ? [] : policyErrors(job, group);
    return errors.length > 0 ? [] : texts.map((text) => inGroup(group, text));
  });
}

/** A policy without checks may be meant for another program, so only names that resemble `check` get a warning. */
function misspeltChecks(group: Group): string[] {
  const name = Object.keys(group.scaling?.policy ?? {}).find((key) => /^che?c?ks?$/i.test(key));
  return name ? [inGroup(group, `scaling.policy: ${quote(name)} has no effect (did you mean "check"?)`)] : [];
}

/** The command line recognises this form, and adds the position in the job file (`withPlaces`). */
function inGroup({ name }: Group, text: string): string {
  return `Autoscaler, group ${JSON.stringify(name)}, ${text}`;
}
