import { lacking, permissionDenied } from "#core/acl";
import { failure, ok, type Result } from "#core/base";
import { AclToken, AclTokenStub, OneTimeToken, type StoredAclToken } from "#core/model";
import { empty, struct, text } from "#core/schema";
import { type Store, watchKey } from "#core/store";
import { encodeJson, encodeJsonWithSecrets } from "#core/wire";
import { listedToken } from "#server/tokens";
import { createdTokenOf, rowsFrom } from "../pages.ts";
import type { HttpPorts } from "../ports.ts";
import { answer, type Found, indexHeaders } from "../read.ts";
import { acknowledged, failed, json, type Reply, writeHeaders } from "../reply.ts";
import { type ApiRequest, decodeBody, regionsPassedBy } from "../request.ts";
import { type Handler, type Handlers, readList } from "./handler.ts";

export const BootstrapRequest = struct("BootstrapRequest", { bootstrapSecret: text(1, { secret: true }) });
export const ExchangeRequest = struct("ExchangeRequest", { oneTimeSecretId: text(1, { secret: true }) });
const NOT_FOUND = "ACL token not found";

const accessorOf = ({ params }: ApiRequest): string => params["id"] ?? "";
const tokensIndex = (store: Store): number => store.tableIndex("acl_token") || 1;

const bootstrap: Handler = async (request, { tokens, sharedRules }) => {
  const sent = decodeBody(BootstrapRequest, request.body || "{}");
  if (!sent.ok) return failed(sent.failure);
  const refusal = await sharedRules.refuseBootstrap(regionsPassedBy(request));
  return written(refusal ?? (await tokens.bootstrap(sent.value.bootstrapSecret.reveal("authenticate"))));
};

const list: Handler = (request, ports) =>
  readList(
    {
      noun: AclTokenStub,
      watch: () => [watchKey.table("acl_token")],
      rows: (store) => rowsFrom(store.tokens.rows, request.options.prefix.toLowerCase(), request),
      token: ({ createIndex, accessorId }: StoredAclToken) => createdTokenOf(request)({ createIndex, id: accessorId }),
      stub: listedToken,
      index: tokensIndex,
    },
    request,
    ports,
  );

const read: Handler = (request, ports) => {
  const { caller } = request;
  const isOwn = caller.kind === "token" && caller.accessorId === accessorOf(request);
  if (!isOwn && !caller.permissions.isManagement) return failed(lacking(caller, "a management token"));
  return readToken(accessorOf(request), request, ports);
};

const readOwn: Handler = (request, ports) => {
  const { kind, accessorId, name } = request.caller;
  if (kind === "token") return readToken(accessorId, request, ports);
  if (kind === "workload" || kind === "node")
    return failed(
      failure("not_found", NOT_FOUND, { hint: "this is an identity; `drover acl policy self` shows its policies" }),
    );
  const policies = kind === "anonymous" ? ["anonymous"] : null;
  const token = empty(AclToken, { accessorId, name, type: "client", policies, expirationTtl: "" });
  return json(encodeJson(AclToken, token), indexHeaders(0, ports));
};

function readToken(accessorId: string, request: ApiRequest, ports: HttpPorts): Promise<Reply> {
  const find = (store: Store): Result<Found> => {
    const token = store.tokens.get(accessorId);
    if (!token) return ok({ index: tokensIndex(store), json: undefined, missing: NOT_FOUND });
    return ok({
      index: token.modifyIndex,
      json: async () => ok(encodeJsonWithSecrets(AclToken, await ports.tokens.show(token))),
    });
  };
  return answer({ watch: [watchKey.row("acl_token", accessorId)], find }, request, ports);
}

const put: Handler = async (request, { tokens, state }) => {
  const sent = decodeBody(AclToken, request.body);
  if (!sent.ok) return failed(sent.failure);
  const { accessorId } = sent.value;
  if (!["", accessorId].includes(accessorOf(request)))
    return failed(failure("bad_request", "ACL token accessor does not match request path", { field: "AccessorID" }));
  if (accessorId === "") return written(await tokens.create(sent.value));
  // Only the create endpoint can upload a token. An update may also contain the secret, but it must never bring back a
  // deleted token.
  const isNew = request.endpoint === "acl.token.create" && !state.store().tokens.get(accessorId);
  const isUpload = isNew && sent.value.secretId.reveal("authenticate") !== "";
  return written(await (isUpload ? tokens.upload(sent.value) : tokens.update(sent.value)));
};

function written(token: Result<AclToken>): Reply {
  if (!token.ok) return failed(token.failure);
  return json(encodeJsonWithSecrets(AclToken, token.value), writeHeaders(token.value.modifyIndex));
}

const remove: Handler = async (request, { tokens }) => acknowledged(await tokens.delete(accessorOf(request)));

const createOneTime: Handler = async ({ caller }, { tokens }) => {
  const hint = "send the ACL token that the one-time token should stand for";
  if (caller.kind === "anonymous")
    return failed(failure("invalid", "acl token lookup failed: missing secret id", { hint }));
  if (caller.kind !== "token") return failed(permissionDenied(hint));
  const created = await tokens.createOneTime(caller.accessorId);
  if (!created.ok) return failed(created.failure);
  const index = created.value.createIndex;
  return json(
    `{"OneTimeToken":${encodeJsonWithSecrets(OneTimeToken, created.value)},"Index":${index}}`,
    writeHeaders(index),
  );
};

const exchange: Handler = async (request, { tokens }) => {
  const sent = decodeBody(ExchangeRequest, request.body);
  if (!sent.ok) return failed(sent.failure);
  const secret = sent.value.oneTimeSecretId.reveal("authenticate");
  if (secret === "")
    return failed(failure("invalid", "one-time token lookup failed: missing secret", { field: "OneTimeSecretID" }));
  const exchanged = await tokens.exchange(secret);
  if (!exchanged.ok) return failed(exchanged.failure);
  const { token, index } = exchanged.value;
  return json(`{"Token":${encodeJsonWithSecrets(AclToken, token)},"Index":${index}}`, writeHeaders(index));
};

export const tokenHandlers = {
  "acl.bootstrap": bootstrap,
  "acl.tokens.list": list,
  "acl.token.create": put,
  "acl.token.read": read,
  "acl.token.self": readOwn,
  "acl.token.update": put,
  "acl.token.delete": remove,
  "acl.onetime.create": createOneTime,
  "acl.onetime.exchange": exchange,
} satisfies Partial<Handlers>;
