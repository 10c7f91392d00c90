import { type QueryText, queryBool } from "#core/api";
import { err, ok, type Result } from "#core/base";
import { RootKeyMeta } from "#core/model";
import { any, struct, text as textField } from "#core/schema";
import { type Store, watchKey } from "#core/store";
import { parseDuration } from "#core/values";
import { encodeJson, encodeValue, INSTANT_MAX_MS } from "#core/wire";
import { publicKeys } from "#server/keyring";
import { answer, type Query } from "../read.ts";
import { failed, json, text, writeHeaders } from "../reply.ts";
import { decodeBody } from "../request.ts";
import type { Handler, Handlers } from "./handler.ts";

/** The caching header of the public keys. Verifiers that honour it stop trusting a removed key within five minutes. */
const KEY_SET_CACHING = { "Cache-Control": "max-age=300" };
export const IntroductionBody = struct("ClientIntroductionTokenRequest", {
  ttl: any(1),
  nodeName: textField(2),
  nodePool: textField(3),
});

function keyQuery(encode: (store: Store) => string): Query {
  return {
    watch: [watchKey.table("root_keys")],
    find: (store) => ok({ index: store.tableIndex("root_keys"), json: encode(store) }),
  };
}

const keyList = keyQuery(({ rootKeys }) => `[${rootKeys.all.map((key) => encodeJson(RootKeyMeta, key)).join(",")}]`);
const keySet = keyQuery(({ rootKeys }) => JSON.stringify({ keys: publicKeys(rootKeys.all) }));

const list: Handler = async (request, ports) => {
  const active = await ports.keyring.keys.active();
  return active.ok ? answer(keyList, request, ports) : failed(active.failure);
};

const rotate: Handler = async ({ query }, ports) => {
  const isFull = isSwitchedOn(query, "full");
  if (!isFull.ok) return failed(isFull.failure);
  const publishTimeNs = query("publish_time") ?? "";
  const publishTimeMs = Math.round(Number(publishTimeNs) / 1e6);
  if (!/^\d{0,19}$/.test(publishTimeNs) || publishTimeMs > INSTANT_MAX_MS)
    return text("publish_time must be a number of nanoseconds since 1970", 400);
  const rotated = await ports.keyring.rotate({ isFull: isFull.value, publishTimeMs });
  if (!rotated.ok) return failed(rotated.failure);
  const { key, index } = rotated.value;
  return json(`{"Key":${encodeJson(RootKeyMeta, key)},"Index":${index}}`, writeHeaders(index));
};

const remove: Handler = async ({ query, params }, ports) => {
  const isForced = isSwitchedOn(query, "force");
  const removed = isForced.ok ? await ports.keyring.remove(params["id"] ?? "", isForced.value) : isForced;
  if (!removed.ok) return failed(removed.failure);
  return json(encodeValue({ Index: removed.value.index }), writeHeaders(removed.value.index));
};

/** Parses a boolean query parameter. One without a value, as in `?full`, counts as true. */
function isSwitchedOn(query: QueryText, name: string): Result<boolean> {
  return queryBool(query, name, query(name) !== undefined);
}

const publishKeys: Handler = async (request, ports) => {
  const prepared = await ports.keyring.preparePublicKeys();
  if (!prepared.ok) return failed(prepared.failure);
  const reply = await answer(keySet, request, ports);
  return reply.kind === "json" ? json(reply.json, { ...reply.headers, ...KEY_SET_CACHING }) : reply;
};

const discovery: Handler = (_, { identities: { issuer } }) => {
  if (issuer === undefined)
    return failed(err("not_found", "OIDC Discovery endpoint disabled", { hint: "set server.oidc_issuer" }).failure);
  return json(
    JSON.stringify({
      issuer,
      jwks_uri: `${issuer.replace(/\/$/, "")}/.well-known/jwks.json`,
      // The list matches Nomad's, although all of Drover's keys use RS256.
      id_token_signing_alg_values_supported: ["RS256", "EdDSA"],
      response_types_supported: ["code"],
      subject_types_supported: ["public"],
    }),
  );
};

const introduce: Handler = async (request, ports) => {
  const body = decodeBody(IntroductionBody, request.body);
  if (!body.ok) return failed(body.failure);
  const { ttl, nodePool, nodeName } = body.value;
  const ttlNs = typeof ttl === "string" ? parseDuration(ttl || "0") : (ttl ?? 0);
  if (typeof ttlNs !== "number" || ttlNs < 0) return text('TTL must be a positive duration, such as "10m"', 400);
  const token = await ports.identities.introduce(nodePool || "default", nodeName, ttlNs / 1e6);
  return token.ok ? json(encodeValue({ JWT: token.value })) : failed(token.failure);
};

export const keyringHandlers = {
  "keyring.list": list,
  "keyring.rotate": rotate,
  "keyring.remove": remove,
  "openid.keys": publishKeys,
  "openid.configuration": discovery,
  "node.introduce": introduce,
} satisfies Partial<Handlers>;
