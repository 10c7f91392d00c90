import { err, ok, type Result, retryClass } from "#core/base";
import { newTerm, vaultRetryMs } from "#core/leases";
import { sleep } from "#client/waiting";
import { ENDED, NO_TOKEN, type VaultCluster } from "./cluster.ts";
import type { VaultTask } from "./contract.ts";
import type { Grant } from "./grant.ts";
import type { SecretManager } from "./manager.ts";
import type { LeaseSource } from "./records.ts";

const SERVER_PATIENCE_MS = 10_000;
const SIGNING_RETRY_MS_MAX = 1_000;

/** The values that all parts of a task's session share. */
export interface SessionScope {
  readonly task: VaultTask;
  readonly cluster: VaultCluster;
  readonly manager: SecretManager;
  readonly namespace: string;
  /** Aborts when the task has ended or the agent stops. */
  readonly signal: AbortSignal;
}

/** Exchanges the identity of a task for a new token. Fails with `no_leader` if the region's servers are unreachable. */
export async function logIn(scope: SessionScope, key: string, source?: LeaseSource): Promise<Result<Grant>> {
  const { task, cluster, manager, namespace } = scope;
  if (cluster.outage !== undefined) return err("unavailable", cluster.outage);
  const jwt = await signedIdentity(scope);
  if (!jwt.ok) return jwt;
  const path = `auth/${cluster.config.authPath}/login`;
  const json = { role: task.block.role || cluster.config.defaultRole, jwt: jwt.value };
  const askedMs = cluster.ports.clock.nowMs();
  const answer = await cluster.upkeep(manager.allocId, { token: NO_TOKEN, namespace, path, json });
  // Vault refuses the login if it cannot fetch the public keys from the servers.
  if (!answer.ok)
    return /fetching keys/.test(answer.failure.message) ? err("no_leader", answer.failure.message) : answer;
  const { client_token: token, lease_duration: seconds, renewable = false, metadata } = answer.value.auth ?? {};
  if (!token) return err("invalid", `${path} has returned no token; check jwt_auth_backend_path on this node`);
  const tokenTerm = seconds ? newTerm(askedMs, seconds, renewable) : undefined;
  return ok(manager.add(cluster, { key, namespace, token, role: metadata?.role, tokenTerm, source }));
}

async function signedIdentity({ task, cluster, signal }: SessionScope): Promise<Result<string>> {
  const { timers, random } = cluster.ports;
  const over = new AbortController();
  signal.addEventListener("abort", () => over.abort(), { signal: over.signal });
  const timeUp = sleep(timers, SERVER_PATIENCE_MS, over.signal).then(() => over.abort());
  try {
    for (let failures = 0; !over.signal.aborted && !signal.aborted; failures++) {
      const signed = await Promise.race([task.signIdentity(over.signal), timeUp]);
      if (signed && (signed.ok || retryClass(signed.failure.code) === "never")) return signed;
      await sleep(timers, vaultRetryMs(failures, random, SIGNING_RETRY_MS_MAX), over.signal);
    }
    return signal.aborted ? ENDED : err("no_leader", "no server has signed the identity of the task");
  } finally {
    over.abort();
  }
}
