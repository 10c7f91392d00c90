import { parseRules } from "#core/acl";
import { err, ok, type Result, uuidFrom } from "#core/base";
import type { AclPolicy, AclRole } from "#core/model";
import { checkAclPolicy } from "#core/tokens";
import { contentHash } from "./forms.ts";
import type { TokenPorts, Written } from "./ports.ts";

/** Writes policies and roles. This works even if the disk is nearly full, so that permissions can always be withdrawn. */
export class Policies {
  readonly #ports: TokenPorts;

  constructor(ports: TokenPorts) {
    this.#ports = ports;
  }

  async put(sent: AclPolicy): Written {
    const rules = parseRules(sent.rules);
    const checked = checkAclPolicy(sent, rules.ok ? undefined : rules.failure);
    if (!checked.ok) return checked;
    const jobAcl = sent.jobAcl?.namespace ? sent.jobAcl : null;
    const hash = contentHash(sent.name, sent.description, sent.rules, jobAcl);
    return this.#ports.propose({ name: "aclPolicyPut", payload: { ...sent, jobAcl, hash } });
  }

  delete(name: string): Written {
    return this.#ports.propose({ name: "aclPolicyDelete", payload: { name } });
  }

  /** Updates a role, or creates one if `sent` has no id. */
  async putRole(sent: AclRole): Promise<Result<AclRole>> {
    const { store, propose, random } = this.#ports;
    const known = store().roles.get(sent.id);
    if (sent.id !== "" && !known)
      return err("bad_request", `cannot find role ${sent.id}`, { hint: "leave out the ID to create a role" });
    const policies = [...new Set(sent.policies?.map(({ name }) => name))].map((name) => ({ name }));
    const hash = contentHash(sent.name, sent.description, policies);
    const role = { ...sent, id: sent.id || uuidFrom(random), policies, hash, createIndex: known?.createIndex ?? 0 };
    const written = await propose({ name: "rolePut", payload: role });
    if (!written.ok) return written;
    return ok({ ...role, createIndex: role.createIndex || written.value.index, modifyIndex: written.value.index });
  }

  deleteRole(id: string): Written {
    return this.#ports.propose({ name: "roleDelete", payload: { id } });
  }
}
