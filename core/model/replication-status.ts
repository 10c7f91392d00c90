/** Declares what the API shows about the replication of the shared rules. */
import { durationNs, type InferFields, int, list, ref, type Struct, struct, text, word } from "#core/schema";

const regionReplicationFields = {
  region: text(1),
  status: word(2, ["authority", "current", "behind", "stalled", "unreachable", "independent"] as const),
  /** The number of changed rows that the region lacks. It is null if that is unknown. */
  pendingChanges: int(3, { nullable: true }),
  /** The age of the oldest of these changes. */
  lagNs: durationNs(4, { nullable: true }),
  /** The time since the region last asked the authority for changes. */
  lastContactNs: durationNs(5, { nullable: true }),
  problem: text(6),
};
export interface RegionReplication extends InferFields<typeof regionReplicationFields> {}
export const RegionReplication: Struct<RegionReplication> = struct("RegionReplication", regionReplicationFields);

const authorityViewFields = { authoritativeRegion: text(1), epoch: int(2) };
/** The authority as the API shows it. The epoch is 0 while no other region shares the rules. */
export interface AuthorityView extends InferFields<typeof authorityViewFields> {}
export const AuthorityView: Struct<AuthorityView> = struct("AuthorityView", authorityViewFields);

const replicationStatusFields = {
  ...authorityViewFields,
  regions: list(
    3,
    ref.of(() => RegionReplication),
  ),
};
export interface ReplicationStatus extends InferFields<typeof replicationStatusFields> {}
export const ReplicationStatus: Struct<ReplicationStatus> = struct("ReplicationStatus", replicationStatusFields);
