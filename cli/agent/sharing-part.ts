import { partsOf } from "#core/sharing";
import type { Store } from "#core/store";
import type { Regions } from "#federation/region";
import { type ReplicationPorts, SharedRules } from "#federation/replication";
import type { Consensus } from "#server/consensus";
import type { Cipher } from "#server/keyring";
import { methodContext } from "#server/sign-in";
import { tokenContext } from "#server/tokens";
import type { AgentOptions } from "./options.ts";

interface Parts {
  readonly consensus: Pick<Consensus, "store" | "propose" | "onApplied" | "onRestored" | "onLeadership">;
  readonly regions: Regions;
  readonly cipher: Cipher;
}

/** Connects the replication of the shared rules with consensus. It does no input or output, so a simulator can run it. */
export function openSharedRules(
  settings: AgentOptions["settings"],
  { consensus, regions, cipher }: Parts,
  { clock, timers, random, logger }: Pick<ReplicationPorts, "clock" | "timers" | "random" | "logger">,
): SharedRules {
  const rules = new SharedRules({
    configured: settings.server?.authoritative_region || regions.own,
    regions,
    store: () => consensus.store,
    propose: (command) => consensus.propose(command),
    secrets: {
      encrypt: (clear, key) => cipher.encrypt(clear, contextOf(key)),
      decrypt: (encrypted, key) => cipher.decrypt(encrypted, contextOf(key)),
    },
    clock,
    timers,
    random,
    logger: logger.child("replication"),
  });
  consensus.onApplied((changes) => rules.changed(changes));
  consensus.onRestored(() => rules.stateReplaced());
  consensus.onLeadership(({ isEstablished }) => rules.lead(isEstablished));
  return rules;
}

/** Names the rules by which a region checks tokens. The name is empty if the region shares them with nobody. */
export function nameOfRules({ acl }: AgentOptions["settings"], { sharing: { row } }: Store): string {
  if (!acl?.enabled) return "no access control";
  return row?.hasJoined ? `rules of ${row.authority.origin}` : "";
}

function contextOf(key: string): string {
  const { name, id } = partsOf(key);
  return name === "token" ? tokenContext(id) : methodContext(id);
}
