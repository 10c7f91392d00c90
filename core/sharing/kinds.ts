import { ok, type Result } from "#core/base";
import {
  AclPolicy,
  AclRole,
  AdmissionPolicy,
  BindingRule,
  Namespace,
  NodePool,
  QuotaSpec,
  type SharedRow,
  StoredAclToken,
  StoredAuthMethod,
} from "#core/model";
import type { Struct } from "#core/schema";
import type { RowTable, Store, TableName } from "#core/store";
import { decodeBinary, encodeBinary } from "#core/wire";

const NOTHING = new Uint8Array(0);
const NO_SECRET = { keyId: "", data: NOTHING };

interface Indexed {
  readonly createIndex: number;
  readonly modifyIndex: number;
  readonly encrypted?: SharedRow["encrypted"];
}

/** Describes one table of shared rows. `Row` is the stored form and `T` the shared one, which differ for quotas. */
interface Declaration<Row, T extends Indexed> {
  readonly table: TableName;
  readonly noun: Struct<T>;
  readonly rows: (store: Store) => RowTable<Row>;
  readonly idOf: (row: Row) => string;
  /** Returns the row without the fields that belong to one region, or undefined if the row is not shared. */
  readonly shared: (row: Row) => T | undefined;
  readonly put: (store: Store, value: T, encrypted: SharedRow["encrypted"]) => void;
  readonly remove: (store: Store, id: string) => void;
}

export interface SharedKind {
  readonly table: TableName;
  /** Lists the ids from `from` on, including those of rows that are not shared. */
  ids(store: Store, from: string): Iterable<string>;
  has(store: Store, id: string): boolean;
  read(store: Store, id: string): Omit<SharedRow, "key">;
  /** Decodes a row, and returns the function that stores it with the indexes of this region. */
  prepare(store: Store, row: SharedRow): Result<() => void>;
  remove(store: Store, id: string): void;
}

function kind<Row, T extends Indexed>({
  table,
  noun,
  rows,
  idOf,
  shared,
  put,
  remove,
}: Declaration<Row, T>): SharedKind {
  const find = (store: Store, id: string): T | undefined => {
    const row = rows(store).get(id);
    return row && shared(row);
  };
  return {
    table,
    remove,
    *ids(store, from) {
      for (const row of rows(store).values("", { from })) yield idOf(row);
    },
    has: (store, id) => find(store, id) !== undefined,
    read(store, id) {
      const value = find(store, id);
      if (!value) return { content: NOTHING, encrypted: null };
      const content = encodeBinary(noun, { ...value, createIndex: 0, modifyIndex: 0, encrypted: NO_SECRET });
      return { content, encrypted: value.encrypted ?? null };
    },
    prepare(store, { key, content, encrypted }) {
      const value = decodeBinary(noun, content);
      if (!value.ok) return value;
      const createIndex = find(store, partsOf(key).id)?.createIndex ?? store.lastIndex;
      return ok(() => put(store, { ...value.value, createIndex, modifyIndex: store.lastIndex }, encrypted));
    },
  };
}

const whole = <T>(row: T): T => row;
const nameOf = ({ name }: { readonly name: string }): string => name;

/** The built-in pools are not shared, because every region creates them itself. */
function isSharedPool(name: string): boolean {
  return name !== "all" && name !== "default";
}

/**
 * The kinds of shared rows. A new kind needs other changes that the compiler does not enforce. Add its commands to
 * `sharedWrites` in core/fsm/apply-sharing.ts, and its endpoints to `sharedWrites` in
 * services/server/http/regions/shared-rules.ts. If it has a secret, also add it to `contextOf` in
 * cli/agent/sharing-part.ts.
 */
const declared = {
  "ACL policy": kind<AclPolicy, AclPolicy>({
    table: "acl_policy",
    noun: AclPolicy,
    rows: (store) => store.policies.rows,
    idOf: nameOf,
    shared: whole,
    put: (store, policy) => store.policies.put(policy),
    remove: (store, name) => store.policies.delete(name),
  }),
  role: kind<AclRole, AclRole>({
    table: "acl_roles",
    noun: AclRole,
    rows: (store) => store.roles.rows,
    idOf: ({ id }) => id,
    shared: whole,
    put: (store, role) => store.roles.put(role),
    remove: (store, id) => store.roles.delete(id),
  }),
  token: kind<StoredAclToken, StoredAclToken>({
    table: "acl_token",
    noun: StoredAclToken,
    rows: (store) => store.tokens.rows,
    idOf: ({ accessorId }) => accessorId,
    shared: (token) => (token.global ? { ...token, oneTimeSecrets: null } : undefined),
    put({ tokens }, token, encrypted) {
      const oneTimeSecrets = tokens.get(token.accessorId)?.oneTimeSecrets ?? null;
      tokens.put({ ...token, oneTimeSecrets, encrypted: encrypted ?? NO_SECRET });
    },
    remove: (store, accessorId) => store.tokens.delete(accessorId),
  }),
  "auth method": kind<StoredAuthMethod, StoredAuthMethod>({
    table: "acl_auth_methods",
    noun: StoredAuthMethod,
    rows: (store) => store.signIn.methods,
    idOf: nameOf,
    shared: whole,
    put: (store, method, encrypted) => store.signIn.putMethod({ ...method, encrypted }),
    remove: (store, name) => store.signIn.deleteMethod(name),
  }),
  "binding rule": kind<BindingRule, BindingRule>({
    table: "acl_binding_rules",
    noun: BindingRule,
    rows: (store) => store.signIn.rules,
    idOf: ({ id }) => id,
    shared: whole,
    put: (store, rule) => store.signIn.putRule(rule),
    remove: (store, id) => store.signIn.deleteRule(id),
  }),
  quota: kind<{ readonly spec: QuotaSpec }, QuotaSpec>({
    table: "quota_spec",
    noun: QuotaSpec,
    rows: (store) => store.quotas.rows,
    idOf: ({ spec }) => spec.name,
    shared: ({ spec }) => spec,
    put: (store, spec) => store.quotas.put({ spec, region: store.sharing.row?.ownRegion ?? "" }),
    remove: (store, name) => store.quotas.delete(name),
  }),
  namespace: kind<Namespace, Namespace>({
    table: "namespaces",
    noun: Namespace,
    rows: (store) => store.namespaces,
    idOf: nameOf,
    shared: whole,
    put: (store, namespace) => store.putNamespace(namespace),
    remove: (store, name) => store.deleteNamespace(name),
  }),
  "node pool": kind<NodePool, NodePool>({
    table: "node_pools",
    noun: NodePool,
    rows: (store) => store.nodePools,
    idOf: nameOf,
    shared: (pool) => (isSharedPool(pool.name) ? pool : undefined),
    put: (store, pool) => store.putNodePool(pool),
    remove: (store, name) => store.deleteNodePool(name),
  }),
  "admission policy": kind<AdmissionPolicy, AdmissionPolicy>({
    table: "admission_policies",
    noun: AdmissionPolicy,
    rows: (store) => store.admissionPolicies.rows,
    idOf: nameOf,
    shared: whole,
    put: (store, policy) => store.admissionPolicies.put(policy),
    remove: (store, name) => store.admissionPolicies.delete(name),
  }),
};

/** These names are stored and sent in the keys of rows, so they must never change. */
export type SharedKindName = keyof typeof declared;

export const sharedKinds = new Map(Object.entries(declared)) as ReadonlyMap<SharedKindName, SharedKind>;

export function sharedKey(name: SharedKindName, id: string): string {
  return `${name}:${id}`;
}

export function partsOf(key: string): { readonly name: SharedKindName; readonly id: string } {
  const colon = key.indexOf(":");
  return { name: key.slice(0, colon) as SharedKindName, id: key.slice(colon + 1) };
}

/** Returns undefined for a kind that only a newer version knows. */
export function kindOf(key: string): SharedKind | undefined {
  return sharedKinds.get(partsOf(key).name);
}

export function describeKey(key: string): string {
  const { name, id } = partsOf(key);
  return `${name} ${JSON.stringify(id)}`;
}

export function readShared(store: Store, key: string): SharedRow {
  return { ...deletionOf(key), ...kindOf(key)?.read(store, partsOf(key).id) };
}

export function deletionOf(key: string): SharedRow {
  return { key, content: NOTHING, encrypted: null };
}

/** Lists the keys of all rows from `from` on, including those that are not shared. */
export function* keysFrom(store: Store, from = ""): Generator<string> {
  const start = partsOf(from);
  let hasStarted = from === "";
  for (const [name, each] of sharedKinds) {
    hasStarted ||= name === start.name;
    if (hasStarted) for (const id of each.ids(store, name === start.name ? start.id : "")) yield sharedKey(name, id);
  }
}

export function isShared(store: Store, key: string): boolean {
  return kindOf(key)?.has(store, partsOf(key).id) ?? false;
}

/** Returns the index of the last change to a table with shared rows. */
export function sharedTablesIndex(store: Store): number {
  return store.tableIndex(...[...sharedKinds.values()].map(({ table }) => table));
}
