import type { Clock, Failure, Logger, Random, Result, Timers } from "#core/base";
import type { AutopilotConfiguration } from "#core/model";
import type { Consensus } from "#server/consensus";
import type { GossipKeys } from "#server/keyring";
import type { Peers } from "#server/peers";
import type { ClusterFile } from "./cluster-file.ts";
import type { GossipPool } from "./gossip-pool.ts";
import type { Wan } from "./wan.ts";

export interface MembershipOptions {
  readonly id: string;
  /** The name in gossip, which ends with the region. */
  readonly name: string;
  /** The id that the cluster has if this server has founded it alone. */
  readonly ownClusterId: string;
  readonly acceptsPeers: boolean;
  readonly bind: { readonly host: string; readonly port: number };
  /** The number of servers that found a cluster together. With 0, this server never founds one. */
  readonly bootstrapExpect: number;
  readonly isNonVoter: boolean;
  readonly hasAccessControl: boolean;
  /** Whether the server founds a cluster without asking any other, if its data directory is empty. */
  readonly foundsAlone: boolean;
  readonly startJoin: readonly string[];
  readonly retryJoin: readonly string[];
  /** The maximum number of retries for joining. With 0, the server never gives up. */
  readonly retriesMax: number;
  readonly retryIntervalMs: number | undefined;
  readonly rejoinsAfterLeave: boolean;
  /** The autopilot settings that apply until an operator stores others. */
  readonly autopilot: AutopilotConfiguration;
}

export interface MembershipPorts {
  readonly options: MembershipOptions;
  readonly consensus: Consensus;
  readonly peers: Peers;
  /** The pool of this region's servers. */
  readonly pool: GossipPool;
  /** The pool of all regions. It is missing in the simulation of a single region. */
  readonly wan?: Wan;
  /**
   * Turns a cloud auto-join string into addresses. `isConfigured` is true if the string comes from the configuration
   * and not from an API request. Some keys are allowed only then.
   */
  readonly expandAddress?: (address: string, isConfigured: boolean) => Promise<Result<readonly string[]>>;
  readonly isDiskFull: () => boolean;
  readonly file: Pick<ClusterFile, "record" | "update" | "remember">;
  readonly gossipKeys: Pick<GossipKeys, "list" | "change">;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
  readonly stop: (reason: Failure) => void;
}
