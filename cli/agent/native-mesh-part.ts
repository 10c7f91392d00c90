import type { Watches } from "#core/store";
import type { Consensus } from "#server/consensus";
import type { Keyring } from "#server/keyring";
import { Mesh } from "#server/mesh";
import type { DiskRoom } from "./disk-room.ts";
import type { Machine } from "./machine.ts";
import { certificateLifeMs } from "./mesh-settings.ts";
import type { AgentOptions } from "./options.ts";

interface Parts {
  readonly consensus: Consensus;
  readonly keyring: Keyring;
  readonly watches: Watches;
  readonly disk: DiskRoom;
}

export function openNativeMesh(
  { settings, region }: AgentOptions,
  { consensus, keyring, watches, disk }: Parts,
  { clock, random }: Machine,
): Mesh {
  const mesh = new Mesh({
    store: () => consensus.store,
    watches,
    propose: (command) => consensus.propose(command),
    diskRefusal: () => disk.refusal,
    cipher: keyring,
    clock,
    random,
    region,
    certificateLifeMs: certificateLifeMs(settings),
  });
  keyring.addUser(mesh.authority);
  return mesh;
}
