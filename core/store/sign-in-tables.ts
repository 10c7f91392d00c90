import type { BindingRule, StoredAuthMethod } from "#core/model";
import type { RowChange } from "./change.ts";
import { RowTable } from "./row-table.ts";

/**
 * Auth methods by name, and binding rules by id. Both tables are limited in size, so they need no secondary indexes.
 */
export class SignInTables {
  readonly methods = new RowTable<StoredAuthMethod>();
  readonly rules = new RowTable<BindingRule>();
  readonly #note: (change: RowChange) => void;

  constructor(note: (change: RowChange) => void) {
    this.#note = note;
  }

  rulesOf(methodName: string): BindingRule[] {
    return [...this.rules.values()].filter(({ authMethod }) => authMethod === methodName);
  }

  encryptedWith(keyId: string): StoredAuthMethod[] {
    return [...this.methods.values()].filter(({ encrypted }) => encrypted?.keyId === keyId);
  }

  putMethod(method: StoredAuthMethod): void {
    this.methods.set(method.name, method);
    this.#note({ table: "acl_auth_methods", id: method.name, namespace: "", kind: "upsert" });
  }

  deleteMethod(name: string): void {
    this.methods.delete(name);
    this.#note({ table: "acl_auth_methods", id: name, namespace: "", kind: "delete" });
  }

  putRule(rule: BindingRule): void {
    this.rules.set(rule.id, rule);
    this.#note({ table: "acl_binding_rules", id: rule.id, namespace: "", kind: "upsert" });
  }

  deleteRule(id: string): void {
    this.rules.delete(id);
    this.#note({ table: "acl_binding_rules", id, namespace: "", kind: "delete" });
  }
}
