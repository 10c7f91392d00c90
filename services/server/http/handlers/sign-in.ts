import { err, ok, type Result } from "#core/base";
import {
  AclToken,
  AuthMethod,
  AuthMethodStub,
  BindingRule,
  BindingRuleStub,
  LoginRequest,
  OidcRequest,
} from "#core/model";
import type { Struct } from "#core/schema";
import { type RowTable, type Store, watchKey } from "#core/store";
import { encodeJson, encodeJsonWithSecrets, encodeValue } from "#core/wire";
import { namedRows } from "../pages.ts";
import { answer } from "../read.ts";
import { failed, json, type Reply, writeHeaders } from "../reply.ts";
import { type ApiRequest, decodeBody } from "../request.ts";
import { type Handler, type Handlers, readList } from "./handler.ts";

/** Describes either auth methods or binding rules, so that both can share the same handlers. */
interface Collection<T> {
  readonly table: "acl_auth_methods" | "acl_binding_rules";
  readonly noun: Struct<T>;
  readonly title: string;
  readonly keyTitle: string;
  readonly rows: (store: Store) => Pick<RowTable<T>, "get" | "clone">;
  readonly keyOf: (row: T) => string;
  readonly encode: (row: T) => string;
}

interface Row {
  readonly modifyIndex: number;
}

const methods: Collection<AuthMethod> = {
  table: "acl_auth_methods",
  noun: AuthMethod,
  title: "ACL auth-method",
  keyTitle: "name",
  rows: (store) => store.signIn.methods,
  keyOf: ({ name }) => name,
  // This reveals nothing: the secret fields of a stored method hold only the word "redacted". Clients send that word
  // back to keep the secret unchanged.
  encode: (method) => encodeJsonWithSecrets(AuthMethod, method),
};

const rules: Collection<BindingRule> = {
  table: "acl_binding_rules",
  noun: BindingRule,
  title: "ACL binding rule",
  keyTitle: "ID",
  rows: (store) => store.signIn.rules,
  keyOf: ({ id }) => id,
  encode: (rule) => encodeJson(BindingRule, rule),
};

function listing<S, T extends S>({ table, rows, keyOf }: Collection<T>, noun: Struct<S>): Handler {
  return (request, ports) =>
    readList<T, S>(
      {
        noun,
        watch: () => [watchKey.table(table)],
        rows: (store) => namedRows(rows(store), request),
        token: keyOf,
        stub: (row) => row,
        index: (store) => store.tableIndex(table) || 1,
      },
      request,
      ports,
    );
}

function reading<T extends Row>({ table, rows, title, encode }: Collection<T>): Handler {
  return (request, ports) => {
    const key = keyInPath(request) ?? "";
    const find = (store: Store) => {
      const row = rows(store).get(key);
      return ok({
        index: row?.modifyIndex ?? (store.tableIndex(table) || 1),
        json: row && encode(row),
        missing: `${title} not found`,
      });
    };
    return answer({ watch: [watchKey.table(table)], find }, request, ports);
  };
}

function keyInPath({ params }: ApiRequest): string | undefined {
  return params["name"] ?? params["id"];
}

async function put<T extends Row>(
  { noun, title, keyTitle, keyOf, encode }: Collection<T>,
  request: ApiRequest,
  write: (sent: T) => Promise<Result<T>>,
): Promise<Reply> {
  const [sent, key] = [decodeBody(noun, request.body), keyInPath(request)];
  if (!sent.ok) return failed(sent.failure);
  if (key !== undefined && key !== keyOf(sent.value))
    return failed(err("bad_request", `${title} ${keyTitle} does not match request path`).failure);
  const stored = await write(sent.value);
  return stored.ok ? json(encode(stored.value), writeHeaders(stored.value.modifyIndex)) : failed(stored.failure);
}

const putMethod: Handler = (request, { signIn }) => put(methods, request, (sent) => signIn.methods.put(sent));
const putRule: Handler = (request, { signIn }) => put(rules, request, (sent) => signIn.methods.putRule(sent));

function deleting(action: "delete" | "deleteRule"): Handler {
  return async (request, { signIn }) => {
    const written = await signIn.methods[action](keyInPath(request) ?? "");
    return written.ok
      ? { kind: "empty", status: 200, headers: writeHeaders(written.value.index) }
      : failed(written.failure);
  };
}

const login: Handler = async ({ body, address }, { signIn }) => {
  const sent = decodeBody(LoginRequest, body);
  return issued(sent.ok ? await signIn.login(sent.value, address) : sent);
};

const beginOidc: Handler = async ({ body, address }, { signIn }) => {
  const sent = decodeBody(OidcRequest, body);
  const url = sent.ok ? await signIn.beginOidc(sent.value, address) : sent;
  return url.ok ? json(encodeValue({ AuthURL: url.value })) : failed(url.failure);
};

const completeOidc: Handler = async ({ body, address }, { signIn }) => {
  const sent = decodeBody(OidcRequest, body);
  return issued(sent.ok ? await signIn.completeOidc(sent.value, address) : sent);
};

/** Replies with a newly issued token. The index is always 0, as in Nomad's API. */
function issued(token: Result<AclToken>): Reply {
  return token.ok
    ? json(encodeJsonWithSecrets(AclToken, token.value), { "X-Nomad-Index": "0" })
    : failed(token.failure);
}

export const signInHandlers = {
  "acl.auth-methods.list": listing(methods, AuthMethodStub),
  "acl.auth-method.create": putMethod,
  "acl.auth-method.read": reading(methods),
  "acl.auth-method.update": putMethod,
  "acl.auth-method.delete": deleting("delete"),
  "acl.binding-rules.list": listing(rules, BindingRuleStub),
  "acl.binding-rule.create": putRule,
  "acl.binding-rule.read": reading(rules),
  "acl.binding-rule.update": putRule,
  "acl.binding-rule.delete": deleting("deleteRule"),
  "acl.login": login,
  "acl.oidc.begin": beginOidc,
  "acl.oidc.complete": completeOidc,
} satisfies Partial<Handlers>;
