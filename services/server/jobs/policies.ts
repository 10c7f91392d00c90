import type { Caller } from "#core/acl";
import {
  type AdmissionVerdict,
  admissionVerdict,
  appliesToNamespace,
  checkAdmissionPolicy,
  type JobChange,
  type Requester,
} from "#core/admission";
import { err, ok, type Result } from "#core/base";
import { listed } from "#core/jobspec";
import { type AdmissionPolicy, type Job, Namespace } from "#core/model";
import { empty } from "#core/schema";
import type { StatePorts } from "./launch.ts";
import { namespaceNamed } from "./namespaces.ts";
import type { PolicyEvaluator } from "./policy-evaluator.ts";
import { SerialQueues } from "./serial-queues.ts";

/** The maximum number of job changes that wait for admission policies in one namespace. */
const NAMESPACE_WAITING_MAX = 128;

/** The caller who wants to change a job. */
export interface Submitter {
  readonly requester: Requester;
  /** Returns whether the caller overrides soft-mandatory policies. Fails if the caller asks to but lacks permission. */
  readonly overridesIn: (namespace: string) => Result<boolean>;
  readonly onVerdict: (verdict: AdmissionVerdict) => void;
}

export function requesterOf({ kind, name, roleNames, policyNames, permissions }: Caller): Requester {
  return { kind, name, roles: roleNames, policies: policyNames, isManagement: permissions.isManagement };
}

/** Computes the change against the current state. Returns undefined if the request will not change any job. */
type Describe = () => JobChange | undefined;

interface Admitted {
  readonly warnings: readonly string[];
  /** The job that the policies checked. It is missing if nothing was checked. */
  readonly job?: Job;
}

/** Stores admission policies and enforces them. */
export class AdmissionPolicies {
  readonly #ports: Pick<StatePorts, "store" | "propose">;
  readonly #evaluator: PolicyEvaluator;
  readonly #queues = new SerialQueues(NAMESPACE_WAITING_MAX);

  constructor(ports: Pick<StatePorts, "store" | "propose">, evaluator: PolicyEvaluator) {
    this.#ports = ports;
    this.#evaluator = evaluator;
  }

  async put(policy: AdmissionPolicy): Promise<Result<{ readonly index: number }>> {
    const checked = checkAdmissionPolicy(policy);
    const compiled = checked.ok ? await this.#evaluator.check(policy) : checked;
    return compiled.ok ? this.#ports.propose({ name: "admissionPolicyPut", payload: policy }) : compiled;
  }

  delete(name: string): Promise<Result<{ readonly index: number }>> {
    return this.#ports.propose({ name: "admissionPolicyDelete", payload: { name } });
  }

  /** Returns the verdict that the policies would give on a registration. */
  async preview(job: Job, submitter: Submitter): Promise<Result<AdmissionVerdict>> {
    const { namespace } = job;
    const change = { operation: "register", job, previous: this.#ports.store().job(namespace, job.id) } as const;
    const overrides = submitter.overridesIn(namespace);
    if (!overrides.ok) return overrides;
    if (this.#policiesOf(namespace).length === 0) return ok(admissionVerdict([], false));
    return this.#inTurn(namespace, () => this.#verdict(change, submitter.requester, overrides.value));
  }

  /** Calls `write` unless a policy refuses the change. */
  async enforce<T>(
    namespace: string,
    submitter: Submitter,
    describe: Describe,
    write: (admitted: Admitted) => Promise<Result<T>>,
  ): Promise<Result<T>> {
    const overrides = submitter.overridesIn(namespace);
    if (!overrides.ok) return overrides;
    if (this.#policiesOf(namespace).length === 0) return write({ warnings: [] });
    return this.#inTurn(namespace, async () => {
      const change = describe();
      if (change === undefined) return write({ warnings: [] });
      const verdict = await this.#verdict(change, submitter.requester, overrides.value);
      if (!verdict.ok) return verdict;
      submitter.onVerdict(verdict.value);
      return refusalOf(verdict.value) ?? write({ warnings: verdict.value.warnings, job: change.job });
    });
  }

  #policiesOf(namespace: string): AdmissionPolicy[] {
    return [...this.#ports.store().admissionPolicies.rows.values()].filter((policy) =>
      appliesToNamespace(policy, namespace),
    );
  }

  async #verdict(change: JobChange, requester: Requester, overrides: boolean): Promise<Result<AdmissionVerdict>> {
    const name = change.job.namespace;
    const namespace = namespaceNamed(this.#ports.store(), name) ?? empty(Namespace, { name });
    const violations = await this.#evaluator.evaluate(this.#policiesOf(name), change, namespace, requester);
    return violations.ok ? ok(admissionVerdict(violations.value, overrides)) : violations;
  }

  /**
   * Handles the changes of a namespace one after the other. Otherwise, two changes could each pass a rule and together
   * violate it, and one team could fill the queue of the process that all teams share.
   */
  async #inTurn<T>(namespace: string, work: () => Promise<Result<T>>): Promise<Result<T>> {
    const message = `${NAMESPACE_WAITING_MAX} jobs of this namespace are waiting for admission policies`;
    return this.#queues.run(namespace, work) ?? err("too_many", message, { hint: "try again in a second" });
  }
}

export function refusalOf({ refusing, errors }: AdmissionVerdict): Result<never> | undefined {
  if (refusing.length === 0) return undefined;
  const hint = refusing.some(({ level }) => level === "hard-mandatory")
    ? "change the job; nobody can override a hard-mandatory policy"
    : "change the job, or use -policy-override with a token that has the capability sentinel-override";
  return err("bad_request", listed(errors), { hint });
}
