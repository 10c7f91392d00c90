import { type Failure, failure } from "#core/base";
import { struct, text } from "#core/schema";
import { type GossipKeyChange, parseGossipKey } from "#server/keyring";
import { failed, json, type Reply } from "../reply.ts";
import { decodeBody } from "../request.ts";
import type { Handler, Handlers } from "./handler.ts";

const KeyBody = struct("KeyringRequest", { key: text(1) });

/** Servers do not join each other yet, so this server is the only member that reports. */
function report(keys: readonly string[]): Reply {
  return json(JSON.stringify({ Messages: {}, Keys: Object.fromEntries(keys.map((key) => [key, 1])), NumNodes: 1 }));
}

function reportFailure({ message }: Failure): Reply {
  return failed(failure("invalid", "1/1 nodes reported failure", { hint: message }));
}

const list: Handler = (_, { gossipKeys }) => {
  const keys = gossipKeys.list();
  return keys.ok ? report(keys.value) : reportFailure(keys.failure);
};

function changing(change: GossipKeyChange): Handler {
  return (request, { gossipKeys }) => {
    const body = decodeBody(KeyBody, request.body);
    const key = body.ok ? parseGossipKey(body.value.key) : body;
    if (!key.ok) return failed(key.failure);
    const changed = gossipKeys.change(change, key.value);
    return changed.ok ? report([]) : reportFailure(changed.failure);
  };
}

export const gossipKeyHandlers = {
  "agent.keyring.list": list,
  "agent.keyring.install": changing("install"),
  "agent.keyring.use": changing("use"),
  "agent.keyring.remove": changing("remove"),
} satisfies Partial<Handlers>;
