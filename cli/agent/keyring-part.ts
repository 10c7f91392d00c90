import type { Consensus } from "#server/consensus";
import { FileWrapper, Identities, Keyring } from "#server/keyring";
import { identityOptions, upkeepRules } from "./keyring-settings.ts";
import type { AgentOptions } from "./options.ts";
import type { Machine, ServerPart } from "./server-part.ts";

export function openKeyring(options: AgentOptions, keystore: string, consensus: Consensus, machine: Machine): Keyring {
  const ports = { ...statePorts(consensus, machine), wrapper: new FileWrapper(keystore) };
  const keyring = new Keyring(ports, upkeepRules(options.settings));
  consensus.onLeadership(({ isEstablished }) => keyring.lead(isEstablished));
  return keyring;
}

export function openIdentities(
  { settings, region }: AgentOptions,
  { consensus, keyring, nodes }: Pick<ServerPart, "consensus" | "keyring" | "nodes">,
  machine: Machine,
): Identities {
  const ports = { ...statePorts(consensus, machine), keys: keyring.keys, identify: nodes.identify.bind(nodes) };
  return new Identities(ports, identityOptions(settings, region));
}

function statePorts(consensus: Consensus, machine: Machine) {
  const logger = machine.logger.child("keyring");
  return { ...machine, logger, store: () => consensus.store, propose: consensus.propose.bind(consensus) };
}
