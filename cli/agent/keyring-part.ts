import type { Clock, Logger, Random, Timers } from "#core/base";
import type { Consensus } from "#server/consensus";
import { Identities, Keyring, type KeyWrapper } from "#server/keyring";
import type { Nodes } from "#server/nodes";
import { identityOptions, upkeepRules } from "./keyring-settings.ts";
import type { AgentOptions } from "./options.ts";

const FIRST_KEY_WAIT_MS = 1000;

interface Machine {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
}

export function openKeyring(
  options: AgentOptions,
  wrapper: KeyWrapper,
  consensus: Consensus,
  machine: Machine,
): Keyring {
  const ports = { ...statePorts(consensus, machine), wrapper };
  const keyring = new Keyring(ports, upkeepRules(options.settings));
  consensus.onLeadership(({ isEstablished }) => keyring.lead(isEstablished));
  return keyring;
}

export function openIdentities(
  { settings, region }: AgentOptions,
  { consensus, keyring, nodes }: { readonly consensus: Consensus; readonly keyring: Keyring; readonly nodes: Nodes },
  machine: Machine,
): Identities {
  const ports = { ...statePorts(consensus, machine), keys: keyring.keys, identify: nodes.identify.bind(nodes) };
  return new Identities(ports, identityOptions(settings, region));
}

/** The wait is limited, because a stalled disk must not keep the agent from starting. */
export function firstKeyWritten(keyring: Keyring, timers: Timers): Promise<void> {
  return new Promise((resolve) => {
    const timeout = timers.after(FIRST_KEY_WAIT_MS, resolve);
    void keyring.keys
      .active()
      .then(() => timeout.cancel())
      .then(resolve);
  });
}

function statePorts(consensus: Consensus, machine: Machine) {
  const logger = machine.logger.child("keyring");
  return { ...machine, logger, store: () => consensus.store, propose: consensus.propose.bind(consensus) };
}
