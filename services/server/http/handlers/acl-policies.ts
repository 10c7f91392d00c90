import { type Caller, lacking, parseRules, rulesJson } from "#core/acl";
import { failure, ok, type Result } from "#core/base";
import { AclPolicy, AclPolicyStub, AclPolicyWithRules, AclRole } from "#core/model";
import type { Struct } from "#core/schema";
import { RowTable, type Store, type TableName, watchKey } from "#core/store";
import { encodeJson } from "#core/wire";
import { acknowledged, failed, json, writeHeaders } from "../reply.ts";
import { type ApiRequest, decodeBody } from "../request.ts";
import { type Handler, type Handlers, readList, readOne } from "./handler.ts";

const MISSING_NAME = failure("bad_request", "Missing Policy Name");

const nameOf = ({ params }: ApiRequest): string => params["name"] ?? "";
const idOf = ({ params }: ApiRequest): string => params["id"] ?? "";

/** Describes a table of which a management token sees all rows, and other callers see only their own. */
interface OwnedRows<T> {
  readonly noun: Struct<T>;
  readonly table: TableName;
  readonly keyOf: (row: T) => string;
  readonly all: (store: Store) => Pick<RowTable<T>, "values">;
  readonly own: (store: Store, caller: Caller) => T[];
}

function listOwned<T extends { readonly modifyIndex: number }>({
  noun,
  table,
  keyOf,
  all,
  own,
}: OwnedRows<T>): Handler {
  return (request, ports) => {
    const { caller } = request;
    const { prefix, nextToken: from, reverse: isReversed } = request.options;
    const visible = (store: Store): Pick<RowTable<T>, "values"> =>
      caller.permissions.isManagement ? all(store) : tableOf(own(store, caller), keyOf);
    // Only management tokens get the index of the table. It would reveal to other callers when rows that they may not
    // read change.
    const indexes = (store: Store): number[] =>
      caller.permissions.isManagement ? [store.tableIndex(table)] : own(store, caller).map((row) => row.modifyIndex);
    return readList<T, T>(
      {
        noun,
        watch: () => [watchKey.table(table)],
        rows: (store) => ok(visible(store).values(prefix, { from, isReversed })),
        token: keyOf,
        stub: (row) => row,
        index: (store) => Math.max(1, ...indexes(store)),
      },
      request,
      ports,
    );
  };
}

function tableOf<T>(rows: readonly T[], keyOf: (row: T) => string): RowTable<T> {
  const table = new RowTable<T>();
  for (const row of rows) table.set(keyOf(row), row);
  return table;
}

/** Returns the row if the caller may read it. The refusal is the same whether the row exists or not. */
function ifOwn<T extends { readonly name: string }>(
  row: T | undefined,
  caller: Caller,
  names: readonly string[],
): Result<T | undefined> {
  if (caller.permissions.isManagement || (row && names.includes(row.name))) return ok(row);
  return { ok: false, failure: lacking(caller, "a management token") };
}

const listPolicies = listOwned<AclPolicyStub>({
  noun: AclPolicyStub,
  table: "acl_policy",
  keyOf: ({ name }) => name,
  all: ({ policies }) => policies.rows.clone(),
  own: ({ policies }, caller) => caller.policyNames.flatMap((name) => policies.get(name) ?? []),
});

const readPolicy = readOne(
  AclPolicyWithRules,
  "ACL policy not found",
  (request) => [watchKey.row("acl_policy", nameOf(request))],
  (store, request) => {
    if (nameOf(request) === "") return { ok: false, failure: MISSING_NAME };
    const policy = ifOwn(store.policies.get(nameOf(request)), request.caller, request.caller.policyNames);
    return policy.ok ? ok(policy.value && withRules(policy.value)) : policy;
  },
  (store) => store.tableIndex("acl_policy") || 1,
);

function withRules(policy: AclPolicy): AclPolicyWithRules {
  const rules = parseRules(policy.rules);
  return { ...policy, rulesJson: rules.ok ? rulesJson(rules.value, policy.rules) : null };
}

const putPolicy: Handler = async (request, { tokens }) => {
  if (nameOf(request) === "") return failed(MISSING_NAME);
  const sent = decodeBody(AclPolicy, request.body);
  if (!sent.ok) return failed(sent.failure);
  if (sent.value.name !== nameOf(request))
    return failed(failure("bad_request", "ACL policy name does not match request path", { field: "Name" }));
  return acknowledged(await tokens.policies.put(sent.value));
};

const deletePolicy: Handler = async (request, { tokens }) =>
  nameOf(request) === "" ? failed(MISSING_NAME) : acknowledged(await tokens.policies.delete(nameOf(request)));

const listRoles = listOwned({
  noun: AclRole,
  table: "acl_roles",
  keyOf: ({ id }) => id,
  all: ({ roles }) => roles.rows.clone(),
  own: ({ roles }, caller) => caller.roleNames.flatMap((name) => roles.named(name) ?? []),
});

function readRole(find: (store: Store, request: ApiRequest) => AclRole | undefined): Handler {
  return readOne(
    AclRole,
    "ACL role not found",
    () => [watchKey.table("acl_roles")],
    (store, request) => ifOwn(find(store, request), request.caller, request.caller.roleNames),
    (store) => store.tableIndex("acl_roles") || 1,
  );
}

const putRole: Handler = async (request, { tokens }) => {
  const sent = decodeBody(AclRole, request.body);
  if (!sent.ok) return failed(sent.failure);
  if (!["", sent.value.id].includes(idOf(request)))
    return failed(failure("bad_request", "ACL role ID does not match request path", { field: "ID" }));
  const role = await tokens.policies.putRole(sent.value);
  return role.ok ? json(encodeJson(AclRole, role.value), writeHeaders(role.value.modifyIndex)) : failed(role.failure);
};

const deleteRole: Handler = async (request, { tokens }) =>
  acknowledged(await tokens.policies.deleteRole(idOf(request)));

export const aclPolicyHandlers = {
  "acl.policies.list": listPolicies,
  "acl.policy.self": listPolicies,
  "acl.policy.read": readPolicy,
  "acl.policy.put": putPolicy,
  "acl.policy.delete": deletePolicy,
  "acl.roles.list": listRoles,
  "acl.role.create": putRole,
  "acl.role.read": readRole(({ roles }, request) => roles.get(idOf(request))),
  "acl.role.named": readRole(({ roles }, request) => roles.named(nameOf(request))),
  "acl.role.update": putRole,
  "acl.role.delete": deleteRole,
} satisfies Partial<Handlers>;
