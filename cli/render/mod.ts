/** Formats what commands print: tables, names and values, times, ids and reasons for failures. */
export { allocationTable } from "./allocations.ts";
export { columns, keyValues } from "./columns.ts";
export { deploymentTable, deploymentText, latestDeploymentText } from "./deployments.ts";
export { deviceStatsParts, deviceSummaryParts, nodeDeviceParts, taskDeviceParts } from "./devices.ts";
export { explanationText, obstaclesText } from "./explanations.ts";
export { canBeginId, idShower, searchablePrefix } from "./ids.ts";
export { answerText } from "./json.ts";
export { failureLines, failureTitle, placementFailuresText } from "./metrics.ts";
export { quotaEffectsText, quotaLimitsText } from "./quotas.ts";
export { futureReschedules, rescheduleState } from "./reschedule.ts";
export { rolloutTable } from "./rollouts.ts";
export { type Located, regionCell, regionHeader, regionNotes } from "./regions.ts";
export { ago, timestamp } from "./times.ts";
export { percentText, sizeText } from "./sizes.ts";
export { csiVolumeIds, nodeVolumeParts, taskVolumeParts } from "./volumes.ts";
export { exactTime, tokenText } from "./tokens.ts";
export { outageParts } from "./outages.ts";
