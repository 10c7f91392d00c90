import { aclPolicyHandlers } from "./acl-policies.ts";
import { admissionHandlers } from "./admission-policies.ts";
import { autopilotHandlers } from "./autopilot.ts";
import { serverHandlers } from "./servers.ts";
import { agentHandlers } from "./agent.ts";
import { allocationActions } from "./allocation-actions.ts";
import { allocationFiles } from "./allocation-files.ts";
import { allocationReads } from "./allocations.ts";
import { clientHandlers } from "./clients.ts";
import { commandHandlers } from "./commands.ts";
import { deploymentWrites } from "./deployments.ts";
import { diagnosisHandlers } from "./diagnosis.ts";
import { evaluationReads } from "./evaluations.ts";
import { gossipKeyHandlers } from "./gossip-keys.ts";
import { eventHandlers } from "./events.ts";
import type { Handlers } from "./handler.ts";
import { jobLaunches } from "./job-launches.ts";
import { jobLogs } from "./job-logs.ts";
import { jobParts } from "./job-parts.ts";
import { jobPlans } from "./job-plans.ts";
import { jobStatuses } from "./job-statuses.ts";
import { jobExplanations } from "./job-explanations.ts";
import { jobWrites } from "./job-writes.ts";
import { jobReads } from "./jobs.ts";
import { keyringHandlers } from "./keyring.ts";
import { nodePools } from "./node-pools.ts";
import { nodeWrites } from "./node-writes.ts";
import { maintenanceHandlers } from "./maintenance.ts";
import { meshEntryHandlers } from "./mesh-entries.ts";
import { meshProxyHandlers } from "./mesh-proxies.ts";
import { multiregionHandlers } from "./multiregion.ts";
import { namespaceHandlers } from "./namespaces.ts";
import { nodeReads } from "./nodes.ts";
import { csiHandlers } from "./csi.ts";
import { openApiHandlers } from "./openapi.ts";
import { operatorHandlers } from "./operator.ts";
import { quotaHandlers } from "./quotas.ts";
import { scalingHandlers } from "./scaling.ts";
import { schedulerHandlers } from "./schedulers.ts";
import { searchHandlers } from "./search.ts";
import { serviceHandlers } from "./services.ts";
import { sharingHandlers } from "./sharing.ts";
import { signInHandlers } from "./sign-in.ts";
import { snapshotHandlers } from "./snapshots.ts";
import { timelineHandlers } from "./timelines.ts";
import { tokenHandlers } from "./tokens.ts";
import { uiHandlers } from "./ui.ts";
import { upgradeCheckHandlers } from "./upgrade-checks.ts";
import { variableHandlers } from "./variables.ts";
import { versionWrites } from "./version-writes.ts";
import { volumeHandlers } from "./volumes.ts";

/** The handlers of all endpoints. If one is missing, this does not compile. */
export const handlers: Handlers = {
  ...csiHandlers,
  ...jobReads,
  ...jobStatuses,
  ...jobParts,
  ...jobLogs,
  ...jobWrites,
  ...jobLaunches,
  ...jobPlans,
  ...multiregionHandlers,
  ...admissionHandlers,
  ...autopilotHandlers,
  ...serverHandlers,
  ...jobExplanations,
  ...searchHandlers,
  ...eventHandlers,
  ...scalingHandlers,
  ...schedulerHandlers,
  ...versionWrites,
  ...allocationReads,
  ...allocationActions,
  ...allocationFiles,
  ...commandHandlers,
  ...clientHandlers,
  ...evaluationReads,
  ...deploymentWrites,
  ...diagnosisHandlers,
  ...nodeReads,
  ...nodeWrites,
  ...nodePools,
  ...namespaceHandlers,
  ...quotaHandlers,
  ...maintenanceHandlers,
  ...meshEntryHandlers,
  ...meshProxyHandlers,
  ...keyringHandlers,
  ...gossipKeyHandlers,
  ...openApiHandlers,
  ...operatorHandlers,
  ...serviceHandlers,
  ...sharingHandlers,
  ...signInHandlers,
  ...snapshotHandlers,
  ...timelineHandlers,
  ...tokenHandlers,
  ...aclPolicyHandlers,
  ...uiHandlers,
  ...upgradeCheckHandlers,
  ...variableHandlers,
  ...volumeHandlers,
  ...agentHandlers,
};
