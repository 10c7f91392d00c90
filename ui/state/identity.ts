import { useEffect } from "preact/hooks";
import { Permissions, uncheckedCaller, unknownCaller } from "#core/acl";
import { AclPolicy, AclPolicyStub, AclToken } from "#core/model";
import { useApp } from "./app.ts";
import { useEachLive, useLive } from "./live.ts";
import type { Identity } from "./session.ts";

/** Keeps the identity of the session current while the token or its policies change. */
export function useIdentity(): void {
  const { session } = useApp();
  // Without a token the answer never changes, and the agent does not let the query wait.
  const self = useLive("acl.token.self", AclToken, { region: "", mode: session.secret.value ? "live" : "once" });
  const [token] = self.rows;
  const kind = self.failure?.code === "denied" ? "refused" : kindOf(token);
  const isUnlimited = kind === "unchecked" || token?.type === "management";
  const names = useLive("acl.policies.list", AclPolicyStub, { region: "", isSkipped: !token || isUnlimited });
  const requests = names.rows.map(({ name, modifyIndex }) => ({ region: "", params: { name }, revision: modifyIndex }));
  const policies = useEachLive("acl.policy.read", AclPolicy, requests);
  const isLoading = [self, names, ...policies].some((live) => live.isLoading);
  const rules = policies.flatMap(({ rows }) => rows.map((policy) => policy.rules));
  useEffect(() => {
    let isCurrent = !isLoading;
    void permissionsOf(isUnlimited, rules).then((permissions) => {
      if (isCurrent) session.identity.value = { kind, token, failure: self.failure, permissions };
    });
    return () => void (isCurrent = false);
  }, [self, isLoading, rules.join("\n")]);
}

function kindOf(token: AclToken | undefined): Identity["kind"] {
  if (!token) return "unknown";
  if (token.accessorId === uncheckedCaller.accessorId) return "unchecked";
  return token.accessorId === unknownCaller.accessorId ? "anonymous" : "token";
}

async function permissionsOf(isUnlimited: boolean, rules: readonly string[]): Promise<Permissions> {
  if (isUnlimited) return Permissions.management;
  if (rules.length === 0) return unknownCaller.permissions;
  // The file is gone if the agent has been upgraded since the page was loaded. The UI then offers everything, which is
  // safe because the agent checks each request.
  const parser = await import("./rules.ts").catch(() => undefined);
  return parser ? parser.permissionsFrom(rules) : Permissions.management;
}
