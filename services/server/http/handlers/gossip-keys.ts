import { struct, text } from "#core/schema";
import { type GossipKeyChange, parseGossipKey } from "#server/keyring";
import { failed, json, type Reply } from "../reply.ts";
import { decodeBody } from "../request.ts";
import type { Handler, Handlers } from "./handler.ts";

export const KeyBody = struct("KeyringRequest", { key: text(1) });

/** Counts the servers that have each key. */
function report(keysOfServers: readonly (readonly string[])[]): Reply {
  const counts = new Map<string, number>();
  for (const key of keysOfServers.flat()) counts.set(key, (counts.get(key) ?? 0) + 1);
  return json(JSON.stringify({ Messages: {}, Keys: Object.fromEntries(counts), NumNodes: keysOfServers.length }));
}

const list: Handler = async (_, { membership }) => {
  const keys = await membership.keys.list();
  return keys.ok ? report(keys.value) : failed(keys.failure);
};

function changing(change: GossipKeyChange): Handler {
  return async (request, { membership }) => {
    const body = decodeBody(KeyBody, request.body);
    const key = body.ok ? parseGossipKey(body.value.key) : body;
    if (!key.ok) return failed(key.failure);
    const changed = await membership.keys.change(change, key.value);
    return changed.ok ? report(changed.value.map(() => [])) : failed(changed.failure);
  };
}

export const gossipKeyHandlers = {
  "agent.keyring.list": list,
  "agent.keyring.install": changing("install"),
  "agent.keyring.use": changing("use"),
  "agent.keyring.remove": changing("remove"),
} satisfies Partial<Handlers>;
