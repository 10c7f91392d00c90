import { orThrow } from "#core/base";
import { familyId, mayUseAnyIdentity } from "#core/keyring";
import type { AclPolicy, Node, StoredAclToken } from "#core/model";
import type { Store } from "#core/store";
import { type Caller, unknownCaller } from "./caller.ts";
import { compileRules, type Grants, Permissions } from "./permissions.ts";
import { parseRules, type Rules } from "./rules.ts";

/**
 * The limits of the cache of compiled policy combinations: the number of entries, and the total length of their rules.
 */
const COMBINATIONS_MAX = 4096;
const RULES_LENGTH_MAX = 16 * 1024 * 1024;

interface Combination {
  readonly grants: Grants;
  readonly version: string;
  readonly policyNames: readonly string[];
}

/**
 * Finds the permissions of authenticated callers. Results are cached, but every change in the store takes effect at
 * once.
 */
export class Callers {
  /** Caches the parsed rules of each policy. An update replaces the policy object, so no entry can become stale. */
  readonly #rules = new WeakMap<AclPolicy, Rules>();
  #ofToken = new WeakMap<StoredAclToken, Caller>();
  readonly #combinations = new Map<string, Combination>();
  #rulesLength = 0;
  #index = 0;
  #restoreIndex = 0;

  anonymous(store: Store): Caller {
    const { grants, version, policyNames } = this.#combine(store, [store.policies.get("anonymous")]);
    return { ...unknownCaller, policyNames, permissions: new Permissions(grants, version) };
  }

  ofToken(store: Store, token: StoredAclToken): Caller {
    const index = store.tableIndex("acl_policy", "acl_roles");
    if (index !== this.#index) [this.#index, this.#ofToken] = [index, new WeakMap()];
    const caller = this.#ofToken.get(token) ?? this.#resolve(store, token);
    this.#ofToken.set(token, caller);
    return caller;
  }

  ofTask(store: Store, slot: number, task: string): Caller {
    const { allocations, policies } = store;
    const { job, group } = allocations.versionAt(slot);
    const names = [familyId(job), group.name, task];
    const isBound = ({ jobAcl }: AclPolicy): boolean =>
      jobAcl !== null &&
      [jobAcl.jobId, jobAcl.group, jobAcl.task].every((name, at) => name === "" || name === names[at]);
    const { grants, version, policyNames } = this.#combine(
      store,
      policies.ofJob(job.namespace, familyId(job)).filter(isBound),
    );
    const paths = [0, 1, 2, 3].map((depth) => ["nomad/jobs", ...names.slice(0, depth)].join("/"));
    return {
      kind: "workload",
      accessorId: allocations.idAt(slot),
      name: [job.namespace, ...names].join(":"),
      roleNames: [],
      policyNames,
      permissions: new Permissions(grants, version, { namespaces: [job.namespace], paths }),
    };
  }

  ofNode(store: Store, { id, name }: Node): Caller {
    const { allocations, nodes } = store;
    const slots = allocations.ofNode(nodes.slotOf(id)).filter((slot) => mayUseAnyIdentity(store, slot));
    const namespaces = [...new Set(slots.map((slot) => allocations.jobAt(slot).namespace))].sort();
    const permissions = new Permissions(this.#combine(store, []).grants, namespaces.join(), { namespaces, paths: [] });
    return { kind: "node", accessorId: id, name, roleNames: [], policyNames: [], permissions };
  }

  #resolve(store: Store, { accessorId, name, type, policies, roleIds }: StoredAclToken): Caller {
    const roles = (roleIds ?? []).flatMap((id) => store.roles.get(id) ?? []);
    const ofRoles = roles.flatMap((role) => role.policies ?? []).map((link) => link.name);
    const names = [...new Set([...(policies ?? []), ...ofRoles])].sort();
    const { grants, version, policyNames } = this.#combine(
      store,
      names.map((each) => store.policies.get(each)),
    );
    const permissions = type === "management" ? Permissions.management : new Permissions(grants, version);
    return { kind: "token", accessorId, name, roleNames: roles.map((role) => role.name), policyNames, permissions };
  }

  #combine({ restoration }: Store, named: readonly (AclPolicy | undefined)[]): Combination {
    // Clear the cache after a restore, because a snapshot from another cluster can contain different rules under the
    // same name and index.
    if (restoration.index !== this.#restoreIndex) this.#forget();
    this.#restoreIndex = restoration.index;
    const policies = named.filter((policy) => policy !== undefined);
    const version = policies.map(({ name, modifyIndex }) => `${name}@${modifyIndex}`).join();
    const known = this.#combinations.get(version);
    if (known) return known;
    if (this.#combinations.size >= COMBINATIONS_MAX || this.#rulesLength > RULES_LENGTH_MAX) this.#forget();
    const grants = compileRules(policies.flatMap((policy) => this.#rulesOf(policy)));
    const combination = { grants, version, policyNames: policies.map(({ name }) => name) };
    this.#combinations.set(version, combination);
    for (const { rules } of policies) this.#rulesLength += rules.length;
    return combination;
  }

  /**
   * Returns the parsed rules of a policy. Throws if they cannot be parsed, because skipping the policy could drop a
   * denial.
   */
  #rulesOf(policy: AclPolicy): Rules {
    const rules = this.#rules.get(policy) ?? orThrow(parseRules(policy.rules));
    this.#rules.set(policy, rules);
    return rules;
  }

  #forget(): void {
    this.#combinations.clear();
    this.#ofToken = new WeakMap();
    this.#rulesLength = 0;
  }
}
