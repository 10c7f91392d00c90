import {
  type Caller,
  Callers,
  lacking,
  type NamespaceCapability,
  refuseJobContent,
  uncheckedCaller,
  teamOf,
} from "#core/acl";
import { type Clock, err, type Failure, ok, type Result } from "#core/base";
import type { JobWish, RegionCredential, VettedJob } from "#core/rollout";
import type { Store } from "#core/store";
import { hasExpired } from "#core/tokens";
import { parseJson } from "#core/wire";
import type { Jobs } from "./jobs.ts";
import { requesterOf, type Submitter } from "./policies.ts";

export interface RegionalPorts {
  readonly region: string;
  readonly store: () => Store;
  readonly jobs: Jobs;
  readonly clock: Clock;
  readonly hasAccessControl: boolean;
}

/** The capabilities that allow each operation. In addition, `submit-job` allows every operation. */
const capabilities: Readonly<Record<JobWish["operation"], readonly NamespaceCapability[]>> = {
  register: ["register-job"],
  revert: ["revert-job"],
  stop: ["deregister-job", "purge-job"],
  purge: ["purge-job"],
};

/** Describes a caller of this region for the other regions. */
export function credentialOf(store: Store, { kind, accessorId }: Caller): RegionCredential {
  if (kind === "unchecked" || kind === "anonymous") return { kind, secretHash: "" };
  const token = kind === "token" ? store.tokens.get(accessorId) : undefined;
  return token?.global ? { kind: "global", secretHash: token.secretHash } : { kind: "local", secretHash: "" };
}

/** Checks this region's part of a change to a multi-region job, as it would check a request of its own. */
export class RegionalJobs {
  readonly #ports: RegionalPorts;
  readonly #callers = new Callers();

  constructor(ports: RegionalPorts) {
    this.#ports = ports;
  }

  /** Checks a change that another region requests, with the permissions that its credential has in this region. */
  async vetForeign(wish: JobWish, onVerdict: Submitter["onVerdict"] = () => {}): Promise<Result<VettedJob>> {
    const caller = this.callerOf(wish.credential);
    return caller.ok ? this.vet(wish, caller.value, onVerdict) : caller;
  }

  async vet(wish: JobWish, caller: Caller, onVerdict: Submitter["onVerdict"]): Promise<Result<VettedJob>> {
    const { jobs, region } = this.#ports;
    const { namespace, policyOverride, operation } = wish;
    const denial = this.#denialOf(wish, caller);
    if (denial) return { ok: false, failure: denial };
    if (wish.job === "") return ok({ job: null, submission: null, warnings: [] });
    const sent = parseJson(wish.job);
    const context = { region, namespace, team: teamOf(caller) };
    const admitted = sent.ok ? await jobs.admit(sent.value, context, `{"Job":${wish.job}}`) : sent;
    if (!admitted.ok) return admitted;
    const forbidden = refuseJobContent(caller, admitted.value.job);
    if (forbidden) return { ok: false, failure: forbidden };
    const submitter = { requester: requesterOf(caller), overridesIn: () => ok(policyOverride), onVerdict };
    const registration = { ...wish, ...admitted.value, submitter, enforceIndex: false, jobModifyIndex: 0 };
    return jobs.rehearse(registration, operation === "revert" ? "revert" : "register");
  }

  callerOf({ kind, secretHash }: RegionCredential): Result<Caller> {
    const { clock, hasAccessControl } = this.#ports;
    const store = this.#ports.store();
    if (!hasAccessControl) return ok(uncheckedCaller);
    if (kind !== "global") return ok(this.#callers.anonymous(store));
    const token = store.tokens.withSecretHash(secretHash);
    if (token?.global && !hasExpired(token, clock.nowMs())) return ok(this.#callers.ofToken(store, token));
    return err("unauthenticated", "the token is unknown or has expired there", {
      hint: "`drover operator replication status` shows whether the region receives global tokens",
    });
  }

  #denialOf({ namespace, jobId, operation, job, policyOverride }: JobWish, caller: Caller): Failure | undefined {
    const store = this.#ports.store();
    const { permissions } = caller;
    if (permissions.isManagement) return undefined;
    const lacks = (...anyOf: readonly NamespaceCapability[]): Failure | undefined =>
      anyOf.some((capability) => permissions.inNamespace(namespace, capability))
        ? undefined
        : lacking(caller, `the capability "${anyOf.join('" or "')}" in namespace ${JSON.stringify(namespace)}`);
    if (job === "") {
      const known = store.rollouts.newestJob(namespace, jobId);
      if (operation === "purge") return lacks("submit-job", ...capabilities.purge);
      return known && !known.stop ? lacks("submit-job", ...capabilities.stop) : undefined;
    }
    if (store.schedulerConfiguration?.rejectJobRegistration)
      return lacking(caller, "a management token, because the scheduler configuration disables job registration");
    return lacks("submit-job", ...capabilities[operation]) ?? (policyOverride ? lacks("sentinel-override") : undefined);
  }
}
