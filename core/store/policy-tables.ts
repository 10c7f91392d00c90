import type { AclPolicy, AclRole } from "#core/model";
import type { RowChange } from "./change.ts";
import { RowTable, rowKey } from "./row-table.ts";

/** The ACL policies of a region, by name. */
export class PolicyTable {
  readonly rows = new RowTable<AclPolicy>();
  readonly #byJob = new RowTable<AclPolicy>();
  readonly #note: (change: RowChange) => void;

  constructor(note: (change: RowChange) => void) {
    this.#note = note;
  }

  get(name: string): AclPolicy | undefined {
    return this.rows.get(name);
  }

  /** Returns the policies that are bound to the whole namespace, to the job, or to any of its groups and tasks. */
  ofJob(namespace: string, jobId: string): AclPolicy[] {
    return [...this.#byJob.values(rowKey(namespace, "", "")), ...this.#byJob.values(rowKey(namespace, jobId, ""))];
  }

  put(policy: AclPolicy): void {
    const { name, jobAcl } = policy;
    this.#unbind(name);
    this.rows.set(name, policy);
    if (jobAcl) this.#byJob.set(rowKey(jobAcl.namespace, jobAcl.jobId, name), policy);
    this.#note({ table: "acl_policy", id: name, namespace: "", kind: "upsert" });
  }

  delete(name: string): void {
    this.#unbind(name);
    if (this.rows.delete(name)) this.#note({ table: "acl_policy", id: name, namespace: "", kind: "delete" });
  }

  #unbind(name: string): void {
    const bound = this.get(name)?.jobAcl;
    if (bound) this.#byJob.delete(rowKey(bound.namespace, bound.jobId, name));
  }
}

/** The ACL roles of a region, by id. */
export class RoleTable {
  readonly rows = new RowTable<AclRole>();
  readonly #byName = new Map<string, AclRole>();
  readonly #note: (change: RowChange) => void;

  constructor(note: (change: RowChange) => void) {
    this.#note = note;
  }

  get(id: string): AclRole | undefined {
    return this.rows.get(id);
  }

  named(name: string): AclRole | undefined {
    return this.#byName.get(name);
  }

  put(role: AclRole): void {
    this.#freeName(role.id);
    this.rows.set(role.id, role);
    this.#byName.set(role.name, role);
    this.#note({ table: "acl_roles", id: role.id, namespace: "", kind: "upsert" });
  }

  delete(id: string): void {
    this.#freeName(id);
    if (this.rows.delete(id)) this.#note({ table: "acl_roles", id, namespace: "", kind: "delete" });
  }

  #freeName(id: string): void {
    const known = this.get(id);
    // When replicated roles swap their names, another role may already have taken this name.
    if (known && this.named(known.name) === known) this.#byName.delete(known.name);
  }
}
