import { join } from "node:path";
import { assert, err, type Logger, ok, orThrow, Prng } from "#core/base";
import { Vault } from "#core/model";
import { empty } from "#core/schema";
import { systemClock, systemTimers } from "#cli/platform";
import { NodeVault, type VaultClusterConfig } from "#client/vault";
import { vaultAddressFrom, VaultClient } from "#integrations/vault";
import type { SecretsWorld } from "#test/support";

const logger: Logger = { log: () => undefined, child: () => logger };

interface Faults {
  /** The number of identities that the servers sign before they become unreachable. */
  signatures: number;
  /** The number of database credentials that Vault creates, but whose responses are lost. */
  lostAnswers: number;
}

/**
 * Requests credentials without an agent, so that faults can be injected at an exact moment. `end` simulates the end of
 * the task.
 */
export async function drawDespite(
  world: SecretsWorld,
  role: string,
  jwt: string,
  faults: Faults,
): Promise<{ user: unknown; end(): void }> {
  const ports = { clock: systemClock, timers: systemTimers, random: new Prng(1), logger };
  const vault = orThrow(NodeVault.open([clusterWith(world.vault.address, faults)], join(world.folder, role), ports));
  const session = vault.openSession("alloc", {
    name: "main",
    block: empty(Vault, { role: "database" }),
    signIdentity: async () => (faults.signatures-- > 0 ? ok(jwt) : err("no_leader", "the servers are away")),
    tell: () => undefined,
    tellOfOutage: () => undefined,
    tellOfRecovery: () => undefined,
    knowsOfOutage: () => false,
    tokenChanged: () => undefined,
    stop: (reason) => assert(false, reason),
  });
  assert(session, "the cluster is configured");
  orThrow(await session.token.forStart(new AbortController().signal));
  const user = await new Promise((resolve, failed) => {
    session.watch(
      { kind: "read", path: `database/creds/${role}` },
      { changed: (body) => resolve(body?.data?.["username"]), failed },
    );
  });
  return { user, end: () => vault.release("alloc", "main") };
}

function clusterWith(address: string, faults: Faults): VaultClusterConfig {
  const real: VaultClusterConfig["api"] = new VaultClient(orThrow(vaultAddressFrom({ address }, {})));
  const api: typeof real = {
    close: () => real.close(),
    async send(call, timeoutMs) {
      const answer = await real.send(call, timeoutMs);
      return call.path.startsWith("database/") && faults.lostAnswers-- > 0 ? err("unavailable", "timeout") : answer;
    },
  };
  return { name: "default", address, namespace: "", authPath: "jwt-nomad", defaultRole: "", rereadMs: 1000, api };
}
