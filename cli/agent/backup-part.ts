import { Backups } from "#server/backup";
import type { Keyring } from "#server/keyring";
import type { ConsensusPart } from "./consensus-part.ts";
import type { DataDirectory } from "./data-directory.ts";
import type { Machine } from "./machine.ts";
import type { AgentOptions } from "./options.ts";

export function openBackups(
  { region }: AgentOptions,
  directory: DataDirectory,
  { consensus, disk, keyring }: Omit<ConsensusPart, "log"> & { readonly keyring: Keyring },
  { clock, logger }: Machine,
): Backups {
  return new Backups({
    consensus,
    region,
    folder: directory.snapshots,
    unwrap: (key) => keyring.keys.material.unwrap(key),
    diskRefusal: () => disk.refusal,
    clock,
    logger: logger.child("snapshot"),
  });
}
