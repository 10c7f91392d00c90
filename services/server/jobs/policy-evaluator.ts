import type { JobChange, PolicyViolation, Requester } from "#core/admission";
import { err, ok, type Result, type Timers } from "#core/base";
import { type AdmissionPolicy, enforcementLevels, type Namespace } from "#core/model";
import { encodedJob } from "#core/rpc";
import { BoundedProcess, type ProcessLimits, type ProcessWork } from "./bounded-process.ts";
import type { EncodedChange, PolicyAnswer, PolicyRequest } from "./policy-messages.ts";

/** The time limit for evaluating the admission policies of one level for one job. */
const EVALUATION_MS_MAX = 5000;
/** The maximum number of namespaces that wait for the evaluation of their admission policies. */
const WAITING_MAX = 256;

const limits: ProcessLimits = { timeMs: EVALUATION_MS_MAX, oldHeapMib: 224, youngHeapMib: 32, waiting: WAITING_MAX };

const work: ProcessWork<PolicyAnswer> = {
  entry: "services/server/jobs/policy-worker.js",
  waiting: "jobs are waiting for admission policies",
  broken: "the admission policies could not be evaluated",
  tooCostly: (limit) => {
    const cost = limit === "time" ? `longer than ${EVALUATION_MS_MAX / 1000} s` : "more than 256 MiB of memory";
    return err("too_large", `the rules take ${cost}; make the job smaller or the rules simpler`);
  },
};

/** Evaluates admission policies in a separate process, which starts when it is first needed. */
export class PolicyEvaluator {
  readonly #process: BoundedProcess<PolicyRequest, PolicyAnswer>;

  constructor(timers: Timers) {
    this.#process = new BoundedProcess(work, limits, timers);
  }

  check(policy: AdmissionPolicy): Promise<Result<unknown>> {
    return this.#ask({ kind: "check", policy });
  }

  /**
   * Returns the violations of the policies. Each enforcement level is evaluated under its own limits, so that a costly
   * advisory policy cannot make a mandatory one fail.
   */
  async evaluate(
    policies: readonly AdmissionPolicy[],
    { operation, job, previous }: JobChange,
    namespace: Namespace,
    requester: Requester,
  ): Promise<PolicyAnswer> {
    const change = {
      operation,
      job: encodedJob(job),
      previous: previous && encodedJob(previous),
      namespace,
      requester,
    };
    const violations: PolicyViolation[] = [];
    for (const level of enforcementLevels) {
      const found = await this.#evaluateTogether(
        policies.filter((policy) => policy.enforcementLevel === level),
        change,
      );
      if (!found.ok) return found;
      violations.push(...found.value);
    }
    return ok(violations);
  }

  close(): Promise<void> {
    return this.#process.close();
  }

  async #evaluateTogether(policies: readonly AdmissionPolicy[], change: EncodedChange): Promise<PolicyAnswer> {
    if (policies.length === 0) return ok([]);
    const found = await this.#ask({ kind: "evaluate", policies, change });
    if (found.ok || found.failure.code !== "too_large") return found;
    const { message } = found.failure;
    return ok(policies.map(({ name, enforcementLevel }) => ({ policy: name, level: enforcementLevel, message })));
  }

  async #ask(request: PolicyRequest): Promise<PolicyAnswer> {
    const owner = request.kind === "evaluate" ? request.change.namespace.name : "";
    const answered = await this.#process.ask(request, owner);
    return answered.ok ? answered.value : answered;
  }
}
