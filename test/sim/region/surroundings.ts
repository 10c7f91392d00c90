import type { AgentOptions } from "#cli/agent";
import type { ChangeSet, Store } from "#core/store";
import type { History } from "./history.ts";
import type { Network } from "./network.ts";
import type { Condition, Scenario } from "./scenario.ts";
import type { World } from "./world.ts";

/** Describes a region that is part of a federation. */
export interface Federated {
  readonly name: string;
  /** It is 1 at first, and grows each time that the region returns with empty disks. */
  readonly life: number;
  /** The address of a server of another region. */
  readonly joins: string;
  readonly authority: string;
  /** Checks each committed command. It replaces the checks of a single region, which know only their own jobs. */
  readonly check: (store: Store, changes: ChangeSet) => void;
}

/** The parts of a region that all its machines share. */
export interface Surroundings {
  readonly name: string;
  readonly world: World;
  readonly network: Network;
  readonly scenario: Scenario;
  readonly heartbeats: Readonly<Record<"heartbeat_grace" | "failover_heartbeat_ttl", number>>;
  readonly settings: AgentOptions["settings"];
  readonly history: History;
  readonly federated: Federated | undefined;
  has(condition: Condition): boolean;
}
