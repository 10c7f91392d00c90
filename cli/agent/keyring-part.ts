import type { Consensus } from "#server/consensus";
import { FileWrapper, Keyring } from "#server/keyring";
import type { AgentOptions } from "./options.ts";
import type { Machine } from "./server-part.ts";

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;

export function openKeyring(options: AgentOptions, keystore: string, consensus: Consensus, machine: Machine): Keyring {
  const { server = {} } = options.settings;
  const keyring = new Keyring(
    {
      ...machine,
      logger: machine.logger.child("keyring"),
      store: () => consensus.store,
      propose: (command) => consensus.propose(command),
      wrapper: new FileWrapper(keystore),
    },
    {
      intervalMs: server.root_key_gc_interval ?? 10 * MINUTE,
      garbageAgeMs: server.root_key_gc_threshold ?? HOUR,
      rotationAgeMs: server.root_key_rotation_threshold ?? 720 * HOUR,
    },
  );
  consensus.onLeadership(({ isEstablished }) => keyring.lead(isEstablished));
  return keyring;
}
