import type { AgentOptions } from "#cli/agent";
import type { Federated } from "./federated.ts";
import type { History } from "./history.ts";
import type { Network } from "./network.ts";
import type { Condition, Scenario } from "./scenario.ts";
import type { World } from "./world.ts";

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
