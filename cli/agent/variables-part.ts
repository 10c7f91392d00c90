import type { Random, Timers } from "#core/base";
import type { Consensus } from "#server/consensus";
import type { Keyring } from "#server/keyring";
import { Variables } from "#server/variables";
import type { DiskRoom } from "./disk-room.ts";

export function openVariables(
  consensus: Consensus,
  keyring: Keyring,
  disk: DiskRoom,
  machine: { readonly timers: Timers; readonly random: Random },
): Variables {
  const variables = new Variables({
    ...machine,
    store: () => consensus.store,
    propose: (command) => consensus.propose(command),
    diskRefusal: () => disk.refusal,
    cipher: keyring,
  });
  keyring.addUser(variables);
  consensus.onApplied((changes) => variables.locks.changed(changes));
  consensus.onLeadership(({ isEstablished }) => variables.locks.lead(isEstablished));
  return variables;
}
