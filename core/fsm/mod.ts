/**
 * Applies log entries to the state. This module contains the encoding of entries, all commands, the rule for each
 * command, and snapshots of the state.
 */
export { healthyCanaries } from "./apply-deployments.ts";
export { dispatchedFields, dispatchFault, forceFault } from "./apply-launches.ts";
export { isBuiltInPool } from "./apply-pools.ts";
export { checkPaused, repairedSummary } from "./apply-maintenance.ts";
export type { SummarizedJob } from "./maintenance-commands.ts";
export { checkNamespace } from "./apply-namespaces.ts";
export { withPreserved } from "./apply-jobs.ts";
export { reactionTo, rolloutBasisOf } from "./apply-rollouts.ts";
export { RolloutBasis, RolloutName, RolloutPrepare } from "./rollout-commands.ts";
export { slotsOf } from "./apply-allocations.ts";
export { checkScale, withCount } from "./apply-scale.ts";
export { useOfShared } from "./apply-sharing.ts";
export { hasVolumeNamed, NODE_VOLUMES_MAX, unknownVolume } from "./apply-volumes.ts";
export {
  type Command,
  type DueLaunch,
  type JobDispatch,
  type JobScale,
  type JobVersionTagging,
  type SchedulerConfigure,
  PlanResult,
  type StopBatch,
} from "./commands.ts";
export { type OutsideFacts, outsideFactsOf, restoreFinishName } from "./carry-over.ts";
export { entryText } from "./entry-text.ts";
export { encodeEntry } from "./entry.ts";
export type { Outcome } from "./outcome.ts";
export { restoredAt } from "./restore.ts";
export { type PersistedState, persist, persistForBackup, restore, SnapshotReader } from "./snapshot.ts";
export { oldestExpired, trimmedTimeline } from "./timelines.ts";
export { stateHash } from "./state-hash.ts";
export {
  type Applied,
  encodeCommand,
  entryTypeOf,
  isEntryTypeInUse,
  knownEntryTypes,
  StateMachine,
} from "./state-machine.ts";
export { refuseRivalledClaim, unknownCsiVolume } from "./csi.ts";
