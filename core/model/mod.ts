/** Declares the nouns of the orchestrator, such as jobs and nodes. Each file holds one noun and its parts. */
export { AdmissionPolicy, AdmissionPolicyStub, type EnforcementLevel, enforcementLevels } from "./admission-policy.ts";
export * from "./constraint.ts";
export {
  CNIConfig,
  DNSConfig,
  NetworkResource,
  Port,
  type CNIConfigDraft,
  type DNSConfigDraft,
  type NetworkResourceDraft,
  type PortDraft,
  PORT_MAX,
} from "./network.ts";
export {
  NUMA,
  RequestedDevice,
  Resources,
  type NUMADraft,
  type RequestedDeviceDraft,
  type ResourcesDraft,
} from "./resources.ts";
export {
  onUpdateModes,
  CheckRestart,
  Service,
  ServiceCheck,
  ServiceWeights,
  type CheckRestartDraft,
  type ServiceDraft,
  type ServiceCheckDraft,
  type ServiceWeightsDraft,
} from "./service.ts";
export { TemplateSource, TemplateStatus } from "./template-status.ts";
export * from "./attention.ts";
export { CheckResult } from "./check-result.ts";
export * from "./service-registration.ts";
export {
  ConsulConnect,
  ConsulExposeConfig,
  ConsulExposePath,
  ConsulMeshGateway,
  ConsulProxy,
  ConsulSidecarService,
  ConsulTransparentProxy,
  ConsulUpstream,
  SidecarTask,
  type ConsulConnectDraft,
  type ConsulExposeConfigDraft,
  type ConsulExposePathDraft,
  type ConsulMeshGatewayDraft,
  type ConsulProxyDraft,
  type ConsulSidecarServiceDraft,
  type ConsulTransparentProxyDraft,
  type ConsulUpstreamDraft,
  type SidecarTaskDraft,
} from "./connect.ts";
export {
  ConsulGateway,
  ConsulGatewayBindAddress,
  ConsulGatewayProxy,
  ConsulGatewayTLSConfig,
  ConsulGatewayTLSSDSConfig,
  ConsulHTTPHeaderModifiers,
  ConsulIngressConfigEntry,
  ConsulIngressListener,
  ConsulIngressService,
  ConsulLinkedService,
  ConsulMeshConfigEntry,
  ConsulTerminatingConfigEntry,
  type ConsulGatewayDraft,
  type ConsulGatewayBindAddressDraft,
  type ConsulGatewayProxyDraft,
  type ConsulGatewayTLSConfigDraft,
  type ConsulGatewayTLSSDSConfigDraft,
  type ConsulHTTPHeaderModifiersDraft,
  type ConsulIngressConfigEntryDraft,
  type ConsulIngressListenerDraft,
  type ConsulIngressServiceDraft,
  type ConsulLinkedServiceDraft,
  type ConsulMeshConfigEntryDraft,
  type ConsulTerminatingConfigEntryDraft,
} from "./gateway.ts";
export {
  Consul,
  TaskSecret,
  Vault,
  WorkloadIdentity,
  type ConsulDraft,
  type TaskSecretDraft,
  type VaultDraft,
  type WorkloadIdentityDraft,
} from "./identity.ts";
export {
  ChangeScript,
  DispatchPayloadConfig,
  TaskArtifact,
  Template,
  WaitConfig,
  type ChangeScriptDraft,
  type DispatchPayloadConfigDraft,
  type TaskArtifactDraft,
  type TemplateDraft,
  type WaitConfigDraft,
} from "./task-files.ts";
export {
  CSIMountOptions,
  TaskCSIPluginConfig,
  VolumeMount,
  VolumeRequest,
  type CSIMountOptionsDraft,
  type TaskCSIPluginConfigDraft,
  type VolumeMountDraft,
  type VolumeRequestDraft,
} from "./volume.ts";
export {
  DisconnectStrategy,
  EphemeralDisk,
  hasStickyDisk,
  MigrateStrategy,
  ReschedulePolicy,
  RestartPolicy,
  ScalingPolicy,
  UpdateStrategy,
  type DisconnectStrategyDraft,
  type EphemeralDiskDraft,
  type MigrateStrategyDraft,
  type ReschedulePolicyDraft,
  type RestartPolicyDraft,
  type ScalingPolicyDraft,
  type UpdateStrategyDraft,
} from "./policy.ts";
export { countedRescheduleEvents, nextReschedule, rescheduleEventsAfter } from "./reschedule.ts";
export { LogConfig, type LogConfigDraft } from "./log-config.ts";
export {
  Action,
  Task,
  TaskLifecycleConfig,
  TaskSchedule,
  TaskScheduleCron,
  type ActionDraft,
  type TaskDraft,
  type TaskLifecycleConfigDraft,
  type TaskScheduleDraft,
  type TaskScheduleCronDraft,
} from "./task.ts";
export { TaskGroup, type TaskGroupDraft } from "./group.ts";
export {
  Job,
  JobUIConfig,
  JobUILink,
  JobVersionTag,
  Multiregion,
  MultiregionRegion,
  MultiregionStrategy,
  ParameterizedJobConfig,
  PeriodicConfig,
  type JobDraft,
  type JobUIConfigDraft,
  type JobUILinkDraft,
  type JobVersionTagDraft,
  type MultiregionDraft,
  type SharedValues,
  type MultiregionRegionDraft,
  type MultiregionStrategyDraft,
  type ParameterizedJobConfigDraft,
  type PeriodicConfigDraft,
} from "./job.ts";
export { hasFinishedWork, hasTaskSucceeded, MAX_RUN_EXCEEDED } from "./finished-work.ts";
export { isBatchJob, isSystemJob } from "./job-types.ts";
export { isParameterized, isParent, isScheduled, nextPeriodicLaunchMs, PeriodicLaunch } from "./periodic-launch.ts";
export {
  JobChildrenSummary,
  JobSummary,
  TaskGroupSummary,
  type JobChildrenSummaryDraft,
  type JobSummaryDraft,
  type TaskGroupSummaryDraft,
} from "./job-summary.ts";
export { JobSubmission, type JobSubmissionDraft } from "./job-submission.ts";
export {
  JobDeregisterResponse,
  JobListStub,
  JobPlanResponse,
  JobRegisterRequest,
  JobRegisterResponse,
  JobValidateResponse,
  type JobDeregisterResponseDraft,
  type JobListStubDraft,
  type JobPlanResponseDraft,
  type JobRegisterRequestDraft,
  type JobRegisterResponseDraft,
  type JobValidateResponseDraft,
} from "./job-requests.ts";
export {
  JobScaleStatus,
  JobScalingEvents,
  ScalingEvent,
  ScalingPolicyListStub,
  ScalingRequest,
  TaskGroupScaleStatus,
} from "./scaling.ts";
export { AUTOSCALER_MARK, type ScalingFinding, ScalingStatus } from "./scaling-status.ts";
export { JobDispatchRequest, JobDispatchResponse, PeriodicForceResponse } from "./launch-requests.ts";
export {
  DesiredUpdates,
  PlanAnnotations,
  type DesiredUpdatesDraft,
  type PlanAnnotationsDraft,
} from "./plan-annotations.ts";
export {
  FieldDiff,
  JobDiff,
  ObjectDiff,
  TaskDiff,
  TaskGroupDiff,
  type FieldDiffDraft,
  type JobDiffDraft,
  type ObjectDiffDraft,
  type TaskDiffDraft,
  type TaskGroupDiffDraft,
} from "./job-diff.ts";
export {
  AllocatedCpuResources,
  AllocatedDeviceResource,
  AllocatedMemoryResources,
  AllocatedPortMapping,
  AllocatedResources,
  AllocatedSharedResources,
  AllocatedTaskResources,
  type AllocatedCpuResourcesDraft,
  type AllocatedDeviceResourceDraft,
  type AllocatedMemoryResourcesDraft,
  type AllocatedPortMappingDraft,
  type AllocatedResourcesDraft,
  type AllocatedSharedResourcesDraft,
  type AllocatedTaskResourcesDraft,
} from "./allocated.ts";
export * from "./task-state.ts";
export { runningHoursOf } from "./task-schedule.ts";
export { AllocMetric, NodeScoreMeta, type AllocMetricDraft, type NodeScoreMetaDraft } from "./metric.ts";
export {
  AllocDeploymentStatus,
  AllocListStub,
  AllocNetworkStatus,
  AllocState,
  Allocation,
  DesiredTransition,
  RescheduleEvent,
  RescheduleTracker,
  type AllocDeploymentStatusDraft,
  type AllocListStubDraft,
  type AllocNetworkStatusDraft,
  type AllocStateDraft,
  type AllocationDraft,
  type DesiredTransitionDraft,
  type RescheduleEventDraft,
  type RescheduleTrackerDraft,
} from "./allocation.ts";
export { type EvaluationOrigin, newEvaluation } from "./new-evaluation.ts";
export { Evaluation, EvaluationStub, type EvaluationDraft, type EvaluationStubDraft } from "./evaluation.ts";
export * from "./deployment.ts";
export * from "./rollout.ts";
export { isDeploymentOf, isSameVersion } from "./versions.ts";
export {
  ClientHostNetworkConfig,
  ClientHostVolumeConfig,
  DrainMetadata,
  DrainStrategy,
  DriverInfo,
  Node,
  NodeEvent,
  NodeListStub,
  type NodeUsage,
  type ClientHostNetworkConfigDraft,
  type ClientHostVolumeConfigDraft,
  type DrainMetadataDraft,
  type DrainStrategyDraft,
  type DriverInfoDraft,
  type NodeDraft,
  type NodeEventDraft,
  type NodeListStubDraft,
} from "./node.ts";
export {
  LegacyNodeCpuResources,
  NodeDevice,
  NodeDeviceLocality,
  NodeDeviceResource,
  NodeDiskResources,
  NodeMemoryResources,
  NodeNetworkAddress,
  NodeNetworkResource,
  NodeProcessorResources,
  NodeReservedCpuResources,
  NodeReservedDiskResources,
  NodeReservedMemoryResources,
  NodeReservedNetworkResources,
  NodeReservedResources,
  NodeResources,
  type LegacyNodeCpuResourcesDraft,
  type NodeDeviceDraft,
  type NodeDeviceLocalityDraft,
  type NodeDeviceResourceDraft,
  type NodeDiskResourcesDraft,
  type NodeMemoryResourcesDraft,
  type NodeNetworkAddressDraft,
  type NodeNetworkResourceDraft,
  type NodeProcessorResourcesDraft,
  type NodeReservedCpuResourcesDraft,
  type NodeReservedDiskResourcesDraft,
  type NodeReservedMemoryResourcesDraft,
  type NodeReservedNetworkResourcesDraft,
  type NodeReservedResourcesDraft,
  type NodeResourcesDraft,
} from "./node-resources.ts";
export {
  NodePool,
  NodePoolSchedulerConfiguration,
  type NodePoolDraft,
  type NodePoolSchedulerConfigurationDraft,
} from "./node-pool.ts";
export {
  DrainSpec,
  NodeChangeResponse,
  NodeDrainRequest,
  NodeEligibilityRequest,
  NodeUpdateResponse,
} from "./node-requests.ts";
export {
  Namespace,
  NamespaceCapabilities,
  NamespaceConsulConfiguration,
  NamespaceNodePoolConfiguration,
  NamespaceVaultConfiguration,
  type NamespaceDraft,
  type NamespaceCapabilitiesDraft,
  type NamespaceConsulConfigurationDraft,
  type NamespaceNodePoolConfigurationDraft,
  type NamespaceVaultConfigurationDraft,
} from "./namespace.ts";
export {
  isHeldByQuotaAlone,
  NodePoolLimit,
  type QuotaAmounts,
  type QuotaEffect,
  QuotaLimit,
  QuotaResources,
  QuotaSpec,
  QuotaStorageResources,
  QuotaUsage,
  StoredQuota,
} from "./quota.ts";
export { Authority, RulesCursor, SharedRow, sharingRoles, SharingState } from "./sharing.ts";
export { AuthorityView, RegionReplication, ReplicationStatus } from "./replication-status.ts";
export {
  defaultSchedulerConfiguration,
  PreemptionConfig,
  SchedulerConfiguration,
  SchedulerConfigurationResponse,
  type PreemptionConfigDraft,
  type SchedulerConfigurationDraft,
} from "./scheduler-configuration.ts";
export { AllocFileInfo, type AllocFileInfoDraft } from "./file-info.ts";
export { AgentMember, type AgentMemberDraft } from "./agent-member.ts";
export {
  AllocResourceUsage,
  CpuStats,
  MemoryStats,
  ResourceUsage,
  TaskResourceUsage,
  type AllocResourceUsageDraft,
  type CpuStatsDraft,
  type MemoryStatsDraft,
  type ResourceUsageDraft,
  type TaskResourceUsageDraft,
} from "./alloc-usage.ts";
export { AllocationReport, NodeReport } from "./allocation-report.ts";
export {
  AllocationControl,
  AllocationDetails,
  AllocationPlacement,
  TaskCores,
  type TaskDevices,
  AllocationTransition,
} from "./allocation-parts.ts";
export {
  deviceAttributeText,
  deviceInstanceName,
  deviceModelName,
  deviceValueText,
  nodeDeviceLimits,
  taskDeviceNames,
} from "./device-names.ts";
export { allocatedResources, legacyResources, type SharedNetworks } from "./group-resources.ts";
export { allocationName, type AllocationParts, assembleAllocation } from "./assemble-allocation.ts";
export {
  type ClientStatus,
  clientStatuses,
  codeOf,
  deploymentStatuses,
  type DeploymentStatus,
  type DesiredStatus,
  desiredStatuses,
  type EvaluationStatus,
  evaluationStatuses,
  type EvaluationTrigger,
  evaluationTriggers,
  hasEnded,
  hasReverted,
  isDeploymentActive,
  isEvaluationOver,
  isSilent,
  type JobStatus,
  jobStatuses,
  mustReport,
  nodeEligibilities,
  type NodeEligibility,
  type NodeStatus,
  nodeStatuses,
  type TaskEventType,
  type TaskStateName,
} from "./words.ts";
export {
  DiskStats,
  HostCpuStats,
  HostMemoryStats,
  HostStats,
  type DiskStatsDraft,
  type HostCpuStatsDraft,
  type HostMemoryStatsDraft,
  type HostStatsDraft,
} from "./host-stats.ts";
export { JobStatusesAlloc, JobStatusesJob } from "./job-statuses.ts";
export {
  GroupExplanation,
  JobExplanation,
  JobWait,
  NodeExplanation,
  NodeObstacle,
  ObstacleCount,
} from "./job-explanation.ts";
export {
  HostVolume,
  HostVolumeCapability,
  HostVolumeClaim,
  HostVolumeRequest,
  HostVolumeResponse,
  HostVolumeStub,
  VOLUME_PLUGIN_PREFIX,
  volumePluginAttribute,
} from "./host-volume.ts";
export { StoredLock, StoredVariable, Variable, VariableChange, type VariableLock } from "./variable.ts";
export {
  areRivalUses,
  hostAccessModes,
  hostVolumeRequests,
  rivalUses,
  type VolumeUse,
  volumeUse,
} from "./volume-use.ts";
export {
  KEEPS_LOGS,
  KeptAllocation,
  type LogLines,
  LogPage,
  LogPages,
  LogPagesRequest,
  type LogPosition,
  LOGS_PER_REQUEST_MAX,
  type WantedLog,
} from "./log-pages.ts";
export { HOST_NETWORK_ATTRIBUTE, isOwnNetwork, MODE_ATTRIBUTE, NETWORK_AVAILABLE } from "./network-modes.ts";
export {
  AclPolicy,
  AclPolicyStub,
  AclPolicyWithRules,
  AclRole,
  AclToken,
  AclTokenStub,
  OneTimeSecret,
  OneTimeToken,
  StoredAclToken,
} from "./acl.ts";
export { RootKey, RootKeyMeta, SigningKey, WrappedKey } from "./root-key.ts";
export { shownIdentities } from "./shown-identities.ts";
export * from "./sign-in.ts";
export { AutopilotConfiguration } from "./autopilot.ts";
export { type Outage, outagesOf, withOutages } from "./outages.ts";
export { consulClusterOf, consulServicesOf, usedClusters } from "./used-clusters.ts";
export { JOB_COUNT_MAX, PRIORITY_DEFAULT, PRIORITY_MAX } from "./job-limits.ts";
export { failureText, lastFailure, lastTrouble, startObstacle, type TaskFailure } from "./task-failures.ts";
export { type LogTail, Timeline, type TimelineEvent } from "./timeline.ts";
export * from "./proxy-task.ts";
export * from "./mesh.ts";
export * from "./progressive.ts";
export * from "./progressive-state.ts";
export * from "./progressive-group.ts";
export * from "./csi.ts";
export * from "./csi-info.ts";
export { areRivalClaims, csiAccessModes, csiUse, csiVolumeRequests, isShareable } from "./volume-use.ts";
