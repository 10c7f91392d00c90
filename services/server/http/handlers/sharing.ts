import { parseBool } from "#core/api";
import { AuthorityView, ReplicationStatus } from "#core/model";
import { encodeJson } from "#core/wire";
import { failed, json, text } from "../reply.ts";
import type { Handler, Handlers } from "./handler.ts";

const setAuthority: Handler = async ({ query }, { sharedRules }) => {
  const region = query("to");
  if (!region) return text('the parameter "to" must name the new authoritative region', 400);
  const moved = await sharedRules.setAuthority(region, parseBool(query("force") ?? "") === true);
  return moved.ok ? json(encodeJson(AuthorityView, moved.value)) : failed(moved.failure);
};

export const sharingHandlers = {
  "replication.status": async (_, { sharedRules }) => json(encodeJson(ReplicationStatus, await sharedRules.status())),
  "authority.read": (_, { sharedRules }) => json(encodeJson(AuthorityView, sharedRules.authority)),
  "authority.write": setAuthority,
} satisfies Partial<Handlers>;
