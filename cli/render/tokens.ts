import type { AclToken } from "#core/model";
import { columns, keyValues } from "./columns.ts";

/** Shows a token with its secret. */
export function tokenText(token: AclToken): string {
  const facts = [
    ["Accessor ID", token.accessorId],
    ["Secret ID", token.secretId.reveal("wire")],
    ["Name", token.name],
    ["Type", token.type],
    ["Global", token.global],
    ["Create Time", exactTime(token.createTimeMs)],
    ["Expiry Time", exactTime(token.expirationTimeMs)],
    ["Create Index", token.createIndex],
    ["Modify Index", token.modifyIndex],
  ] as const;
  if (token.type === "management") return keyValues([...facts, ["Policies", "n/a"], ["Roles", "n/a"]]);
  const roles = (token.roles ?? []).map(({ id, name }) => [id, name]);
  const table = roles.length === 0 ? "<none>" : columns([["ID", "Name"], ...roles]);
  return `${keyValues([...facts, ["Policies", `[${(token.policies ?? []).join(" ")}]`]])}\n\nRoles\n${table}`;
}

/** Formats a time as `2006-01-02 15:04:05.123 +0000 UTC`, which is how Nomad shows the times of tokens. */
export function exactTime(timeMs: number | null): string {
  return timeMs ? new Date(timeMs).toISOString().replace("T", " ").replace("Z", " +0000 UTC") : "";
}
