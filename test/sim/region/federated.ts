import type { ChangeSet, Store } from "#core/store";

/** Describes a region that is part of a federation. */
export interface Federated {
  readonly name: string;
  /** A counter that starts at 1 and grows each time the region returns with empty disks. */
  readonly life: number;
  /** The address of a server of another region. */
  readonly joins: string;
  readonly authority: string;
  /** Checks each committed command. It replaces the checks of a single region, which know only their own jobs. */
  readonly check: (store: Store, changes: ChangeSet) => void;
}
