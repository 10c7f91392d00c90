/** The process that evaluates admission policies. policy-evaluator.ts limits its time and memory. */
import type { PolicyViolation } from "#core/admission";
import { type AdmissionRule, readAdmissionRules, RuleInput, violationsOf } from "#core/admission-rules";
import { ok, orThrow, type Result } from "#core/base";
import { type AdmissionPolicy, Job } from "#core/model";
import { decodeBinary } from "#core/wire";
import { answerRequests } from "#integrations/worker-process";
import type { EncodedChange, PolicyAnswer, PolicyRequest } from "./policy-messages.ts";

/** The maximum number of compiled admission policies in the cache. */
const COMPILED_MAX = 200;
const compiled = new Map<string, readonly AdmissionRule[]>();

function rulesOf({ name, policy: text }: AdmissionPolicy): Result<readonly AdmissionRule[]> {
  const known = compiled.get(text);
  if (known) return ok(known);
  if (compiled.size >= COMPILED_MAX) compiled.clear();
  const rules = readAdmissionRules(text, name);
  if (rules.ok) compiled.set(text, rules.value);
  return rules;
}

function inputOf({ operation, job, previous, namespace, requester }: EncodedChange): RuleInput {
  const jobs = { job: orThrow(decodeBinary(Job, job)), previous: previous && orThrow(decodeBinary(Job, previous)) };
  return new RuleInput({ operation, ...jobs }, namespace, requester);
}

function evaluate(policy: AdmissionPolicy, input: RuleInput): PolicyViolation[] {
  const rules = rulesOf(policy);
  const violations = rules.ok ? violationsOf(rules.value, input) : [{ message: "this server cannot read its rules" }];
  return violations.map((violation) => ({ ...violation, policy: policy.name, level: policy.enforcementLevel }));
}

function answer(request: PolicyRequest): PolicyAnswer {
  if (request.kind === "check") {
    const rules = rulesOf(request.policy);
    return rules.ok ? ok([]) : rules;
  }
  const input = inputOf(request.change);
  return ok(request.policies.flatMap((policy) => evaluate(policy, input)));
}

answerRequests(answer);
