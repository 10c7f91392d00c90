import type { Clock, Logger, Random, Timers } from "#core/base";
import type { Telemetry } from "#core/telemetry";
import type { Consensus } from "#server/consensus";
import { FileWrapper, Identities, Keyring, type KeyWrapper, type KeyPeers, SharedWrapper } from "#server/keyring";
import type { Nodes } from "#server/nodes";
import type { ClusterPart } from "./cluster-part.ts";
import { identityOptions, upkeepRules } from "./keyring-settings.ts";
import type { AgentOptions } from "./options.ts";
import { consulIdentities } from "./consul-settings.ts";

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

/** Makes sure that this server has the wrapping key of every root key in its state. */
export function shareWrappingKeys(
  wrapper: KeyWrapper,
  keystore: string,
  { consensus, peers, membership, identity }: ClusterPart,
  { timers }: Machine,
): SharedWrapper {
  const keyPeers: KeyPeers = {
    others: () => membership.servers().filter(({ id }) => id !== identity.serverId),
    call: (address, service, request) => peers.call(address, service, request),
    answer: (service, handle) => peers.answer(service, handle),
  };
  const shared = new SharedWrapper(wrapper, new FileWrapper(keystore), keyPeers, timers);
  let kept = consensus.store.rootKeys.all;
  const keep = (): void => shared.keep((kept = consensus.store.rootKeys.all));
  consensus.onApplied(() => kept === consensus.store.rootKeys.all || keep());
  consensus.onRestored(keep);
  consensus.onLeadership(keep);
  return shared;
}

export function openIdentities(
  { settings, region }: AgentOptions,
  { consensus, keyring, nodes }: { readonly consensus: Consensus; readonly keyring: Keyring; readonly nodes: Nodes },
  machine: Machine & { readonly telemetry: Telemetry },
): Identities {
  const ports = {
    ...statePorts(consensus, machine),
    keys: keyring.keys,
    identify: nodes.identify.bind(nodes),
    metrics: machine.telemetry.metrics,
  };
  return new Identities(ports, { ...identityOptions(settings, region), consul: consulIdentities(settings) });
}

/**
 * Waits until the first root key is written. The wait is limited, because a stalled disk must not keep the agent from
 * starting.
 */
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
