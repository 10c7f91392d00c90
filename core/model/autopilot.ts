import { bool, type DraftFields, durationNs, type InferFields, int, type Struct, struct } from "#core/schema";

const autopilotConfigurationFields = {
  cleanupDeadServers: bool(1),
  lastContactThresholdNs: durationNs(2),
  maxTrailingLogs: int(3),
  minQuorum: int(4),
  serverStabilizationTimeNs: durationNs(5),
  createIndex: int(6),
  modifyIndex: int(7),
};
/** The rules by which the leader promotes and removes servers. */
export interface AutopilotConfiguration extends InferFields<typeof autopilotConfigurationFields> {}
export const AutopilotConfiguration: Struct<
  AutopilotConfiguration,
  DraftFields<typeof autopilotConfigurationFields>
> = struct("AutopilotConfiguration", autopilotConfigurationFields);
