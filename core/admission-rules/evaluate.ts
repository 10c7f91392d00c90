import type { Violation } from "#core/admission";
import { ok, type Result } from "#core/base";
import type { Condition } from "./condition.ts";
import type { RuleInput, Subject } from "./input.ts";
import type { AdmissionRule } from "./rules.ts";

/** The evaluation of an admission policy ends after this many violations. */
const VIOLATIONS_MAX = 20;
/** The error of a rule is cut off after this many characters, because it may quote the job. */
const ERROR_LENGTH_MAX = 300;

/** Evaluates the rules for a job. A rule that cannot be evaluated counts as violated. */
export function violationsOf(rules: readonly AdmissionRule[], input: RuleInput): Violation[] {
  const violations: Violation[] = [];
  for (const rule of rules)
    for (const subject of input.subjects(rule)) {
      const met = isMet(rule, (name) => input.variable(name, rule, subject));
      if (!met.ok) violations.push(violation(rule, subject, met.failure.message));
      else if (!met.value) violations.push(violation(rule, subject));
      if (violations.length === VIOLATIONS_MAX) return violations;
    }
  return violations;
}

function isMet(rule: AdmissionRule, valueOf: Parameters<Condition>[0]): Result<boolean> {
  const applies = rule.when?.(valueOf) ?? ok(true);
  if (!applies.ok) return applies;
  return applies.value ? rule.require(valueOf) : ok(true);
}

function violation({ name, at, message }: AdmissionRule, { group, task }: Subject, error?: string): Violation {
  const reason = error === undefined ? "" : ` (the rule could not be evaluated: ${error.slice(0, ERROR_LENGTH_MAX)})`;
  return {
    rule: name,
    group: group?.name,
    task: task?.name,
    ...(at !== undefined && { block: at }),
    message: `${message}${reason}`.replaceAll(/[\s\p{Cc}]+/gu, " ").trim(),
  };
}
