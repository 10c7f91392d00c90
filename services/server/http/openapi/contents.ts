import type { Endpoint, EndpointName } from "#core/api";
import * as model from "#core/model";
import type { Struct } from "#core/schema";
import { PauseBody, RestartBody, SignalBody } from "../handlers/allocation-actions.ts";
import { SentRules } from "../handlers/autopilot.ts";
import { MetaBody, RenewBody } from "../handlers/clients.ts";
import { ActionBody } from "../handlers/deployments.ts";
import { KeyBody } from "../handlers/gossip-keys.ts";
import { ParseBody, PlanBody, ValidateBody } from "../handlers/job-plans.ts";
import { StatusesBody } from "../handlers/job-statuses.ts";
import { EvaluateBody, RegisterBody } from "../handlers/job-writes.ts";
import { IntroductionBody } from "../handlers/keyring.ts";
import { DeleteBody } from "../handlers/maintenance.ts";
import { SearchBody } from "../handlers/search.ts";
import { BootstrapRequest, ExchangeRequest } from "../handlers/tokens.ts";
import { RevertBody, StableBody, TagBody } from "../handlers/version-writes.ts";
import * as answers from "./answers.ts";
import type { Shape } from "./shapes.ts";

/** Says what an endpoint receives and answers. An empty object means that neither request nor answer has a body. */
export interface Contents {
  /** The noun with which the handler decodes the body. */
  readonly body?: Shape;
  /** The media types of a body that is not a single JSON value. */
  readonly rawBody?: readonly string[];
  readonly answer?: Shape;
  /** The noun of the rows, if the answer is a list with pagination and filters. */
  readonly page?: Struct;
  readonly rawAnswer?: readonly string[];
  /** The status of an answer without a body, if it is not 200. */
  readonly emptyStatus?: 204;
  /** Parameters that a family of handlers reads, in addition to those in the table of endpoints. */
  readonly query?: Endpoint["query"];
  /** Whether the handler reads the parameter `namespace` although its access rule does not. */
  readonly usesNamespace?: true;
}

const { indexed, object, texts } = answers;
const TEXT = ["text/plain"];
const JSON_OR_TEXT = ["application/json", ...TEXT];
const ARCHIVE = ["application/x-gzip"];

/**
 * Adds the member `Job` to the shape of a body. The handlers' own nouns do not describe the job, because they pass it
 * undecoded to the process that checks it.
 */
const withJob = (of: Struct): Shape => ({ of, members: { Job: { draft: model.Job } } });
const overridable = {
  query: { policy_override: { type: "bool", help: "accept violations of soft-mandatory admission policies" } },
} as const;
const registered = { answer: model.JobRegisterResponse, ...overridable };
const dispatched = { answer: model.JobDispatchResponse, ...overridable };
const deploymentAction = { body: ActionBody, answer: model.DeploymentUpdateResponse };
const gossipKeyChange = { body: KeyBody, answer: answers.gossipKeys };
const volumeWrite = { body: model.HostVolumeRequest, answer: model.HostVolumeResponse };
const stored = (noun: Struct): Contents => ({ body: noun, answer: noun });

/**
 * The contents of all endpoints. If one is missing, this does not compile. Endpoints that only refuse, redirect or serve
 * web pages are `hidden`. The tests compare real answers with this table.
 */
export const contents: Readonly<Record<EndpointName, Contents | "hidden">> = {
  "jobs.list": { page: model.JobListStub },
  "jobs.register": { body: withJob(RegisterBody), ...registered },
  "jobs.parse": { body: ParseBody, answer: answers.parsedJob },
  "jobs.statuses": { body: StatusesBody, page: model.JobStatusesJob },
  "job.read": { answer: model.Job },
  "job.update": { body: withJob(RegisterBody), ...registered },
  "job.deregister": { answer: model.JobDeregisterResponse },
  "job.validate": { body: withJob(ValidateBody), answer: model.JobValidateResponse, ...overridable },
  "job.plan": { body: withJob(PlanBody), answer: model.JobPlanResponse, ...overridable },
  "job.revert": { body: RevertBody, ...registered },
  "job.allocations": { page: model.AllocListStub },
  "job.evaluations": { page: model.Evaluation },
  "job.deployments": { page: model.Deployment },
  "job.deployment": { answer: { orNull: model.Deployment } },
  "job.why": { answer: model.JobExplanation },
  "job.rollout": { answer: model.RolloutProgress },
  "job.summary": { answer: model.JobSummary },
  "job.versions": { answer: answers.jobVersions },
  "job.stable": { body: StableBody, answer: indexed() },
  "job.tag": { body: TagBody, answer: answers.jobTag },
  "job.untag": { answer: answers.jobTag },
  "job.submission": { answer: model.JobSubmission },
  "job.evaluate": { body: EvaluateBody, answer: model.JobRegisterResponse },
  "job.periodic.force": { answer: model.PeriodicForceResponse, ...overridable },
  "job.dispatch": { body: model.JobDispatchRequest, ...dispatched },
  "job.dispatch.payload": { rawBody: ["application/octet-stream"], ...dispatched },
  "job.scale.status": { answer: model.JobScaleStatus },
  "job.scale": { body: model.ScalingRequest, ...registered },
  "job.services": { page: model.ServiceRegistration },
  "job.actions": { answer: answers.jobActions },
  "job.action": {},
  "scaling.policies": { page: model.ScalingPolicyListStub },
  "scaling.policy": { answer: model.ScalingPolicy },
  "scaling.statuses": { page: model.ScalingStatus },

  "allocations.list": { page: model.AllocListStub },
  "allocation.read": { answer: model.Allocation },
  "allocation.stop": { answer: indexed({ EvalID: "string" }) },
  "allocation.services": { page: model.ServiceRegistration },
  "allocation.checks": { answer: { orNull: { map: model.CheckResult } } },
  "allocation.checks.short": { answer: { orNull: { map: model.CheckResult } } },
  "allocation.restart": { body: RestartBody, answer: indexed() },
  "allocation.signal": { body: SignalBody, answer: indexed() },
  "allocation.pause.read": { answer: { members: { ScheduleState: "string" } } },
  "allocation.pause": { body: PauseBody, answer: indexed() },
  "allocation.templates": { answer: { list: model.TemplateStatus } },
  "allocation.templates.render": { answer: { list: model.TemplateStatus } },
  "allocation.stats": { answer: model.AllocResourceUsage },
  "allocation.proxies": { answer: { list: object } },
  "allocation.snapshot": "hidden",
  "allocation.gc": {},
  "allocation.exec": {},
  "client.logs": { rawAnswer: JSON_OR_TEXT },
  "client.logs.pages": { body: model.LogPagesRequest, answer: model.LogPages },
  "client.logs.kept": { answer: { list: model.KeptAllocation } },
  "files.list": { answer: { list: model.AllocFileInfo } },
  "files.stat": { answer: model.AllocFileInfo },
  "files.cat": { rawAnswer: TEXT },
  "files.readAt": { rawAnswer: TEXT },
  "files.stream": { rawAnswer: TEXT },
  "files.unknown": "hidden",

  "evaluations.list": { page: model.Evaluation },
  "evaluations.count": { answer: answers.count },
  "evaluations.delete": { body: DeleteBody, answer: indexed({ Count: "integer" }) },
  "evaluation.read": { answer: model.Evaluation },
  "evaluation.allocations": { page: model.AllocListStub },

  "deployments.list": { page: model.Deployment },
  "deployment.read": { answer: model.Deployment },
  "deployment.allocations": { page: model.AllocListStub },
  "deployment.fail": { answer: model.DeploymentUpdateResponse },
  "deployment.pause": deploymentAction,
  "deployment.promote": deploymentAction,
  "deployment.unblock": deploymentAction,
  "deployment.health": deploymentAction,
  "deployment.skip": deploymentAction,
  "deployment.approve": deploymentAction,
  "deployment.abort": deploymentAction,

  "nodes.list": { page: model.NodeListStub },
  "node.read": { answer: { of: model.Node, members: { Drain: "boolean" } } },
  "node.allocations": { page: model.Allocation },
  "node.eligibility": { body: model.NodeEligibilityRequest, answer: model.NodeChangeResponse },
  "node.drain": { body: model.NodeDrainRequest, answer: model.NodeChangeResponse },
  "node.evaluate": { answer: model.NodeUpdateResponse },
  "node.purge": { answer: model.NodeUpdateResponse },
  "node.introduce": { body: IntroductionBody, answer: { members: { JWT: "string" } } },
  "pools.list": { page: model.NodePool },
  "pools.put": { body: model.NodePool },
  "pool.read": { answer: model.NodePool },
  "pool.put": { body: model.NodePool },
  "pool.delete": {},
  "pool.nodes": { page: model.NodeListStub },
  "pool.jobs": { page: model.JobListStub },
  "client.stats": { answer: model.HostStats },
  "client.gc": {},
  "client.meta.read": { answer: answers.nodeMeta },
  "client.meta.apply": { body: MetaBody, answer: answers.nodeMeta },
  "client.identity.read": { answer: { members: { Claims: object } } },
  "client.identity.renew": { body: RenewBody, answer: { members: {} } },

  "services.list": { page: model.NamespaceServices },
  "service.read": { page: model.ServiceRegistration },
  "service.delete": {},

  "mesh.entries.list": { answer: { list: object } },
  "mesh.entry.read": { answer: object },
  "mesh.entry.put": { body: object },
  "mesh.entry.delete": {},
  "mesh.intentions.list": { answer: { list: object } },
  "mesh.intention.put": { body: object },
  "mesh.intention.delete": {},
  "mesh.intentions.check": { answer: { members: { Allowed: "boolean", Intention: { orNull: object } } } },
  "mesh.chain.read": { answer: object },
  "mesh.proxies.list": { answer: { list: model.MeshInstance } },
  "mesh.roots.list": { answer: model.MeshTrust },
  "mesh.roots.rotate": {},
  "mesh.certificate.sign": { body: model.MeshSignRequest, answer: model.MeshCertificate },
  "mesh.traffic.report": { body: model.CallerReports, answer: model.CallerReportsResponse },
  "mesh.watch": { body: model.MeshWatch, answer: { list: object } },

  "variables.list": { page: model.Variable },
  "variable.read": { answer: model.Variable },
  "variable.put": stored(model.Variable),
  "variable.delete": { emptyStatus: 204 },

  // With `type=csi`, the rows are those of CSI volumes.
  "volumes.list": {
    page: model.HostVolumeStub,
    answer: { list: { anyOf: [model.HostVolumeStub, model.CSIVolListStub] } },
  },
  "volume.create": volumeWrite,
  "volume.create.short": volumeWrite,
  "volume.register": volumeWrite,
  "volume.read": { answer: model.HostVolume },
  "volume.delete": { answer: indexed() },
  "volume.delete.long": { answer: indexed() },
  "claims.list": { page: model.HostVolumeClaim },
  "claim.delete": {},
  // An unknown type of plugin gets an empty answer that is not JSON.
  "plugins.list": { answer: { list: model.CSIPluginListStub } },
  "plugin.read": { answer: model.CSIPlugin },
  "csi.register": stored(model.CSIVolumes),
  "csi.register.list": stored(model.CSIVolumes),
  "csi.create": stored(model.CSIVolumes),
  "csi.read": { answer: model.CSIVolume },
  "csi.deregister": {},
  "csi.delete": {},
  "csi.detach": {},
  "csi.external": { answer: model.CSIExternalVolumes },
  "csi.snapshots.list": { answer: model.CSISnapshots },
  "csi.snapshots.create": stored(model.CSISnapshots),
  "csi.snapshots.delete": {},
  "csi.claim": { body: model.CsiClaimRequest, answer: model.CsiGrant },

  "namespaces.list": { page: model.Namespace },
  "namespace.create": { body: model.Namespace },
  "namespace.read": { answer: model.Namespace },
  "namespace.update": { body: model.Namespace },
  "namespace.delete": {},
  "quotas.list": { page: model.QuotaSpec },
  "quotas.usages": { page: model.QuotaUsage },
  "quota.read": { answer: model.QuotaSpec },
  "quota.usage": { answer: model.QuotaUsage },
  "quota.create": { body: model.QuotaSpec },
  "quota.update": { body: model.QuotaSpec },
  "quota.delete": {},
  "admission.policies.list": { page: model.AdmissionPolicyStub },
  "admission.policy.read": { answer: model.AdmissionPolicy },
  "admission.policy.put": { body: model.AdmissionPolicy },
  "admission.policy.delete": {},

  "acl.bootstrap": { body: BootstrapRequest, answer: model.AclToken },
  "acl.policies.list": { page: model.AclPolicyStub },
  "acl.policy.self": { page: model.AclPolicyStub },
  "acl.policy.read": { answer: model.AclPolicyWithRules },
  "acl.policy.put": { body: model.AclPolicy },
  "acl.policy.delete": {},
  "acl.roles.list": { page: model.AclRole },
  "acl.role.create": stored(model.AclRole),
  "acl.role.read": { answer: model.AclRole },
  "acl.role.named": { answer: model.AclRole },
  "acl.role.update": stored(model.AclRole),
  "acl.role.delete": {},
  "acl.tokens.list": { page: model.AclTokenStub },
  "acl.token.create": stored(model.AclToken),
  "acl.token.self": { answer: model.AclToken },
  "acl.token.read": { answer: model.AclToken },
  "acl.token.update": stored(model.AclToken),
  "acl.token.delete": {},
  "acl.onetime.create": { answer: indexed({ OneTimeToken: model.OneTimeToken }) },
  "acl.onetime.exchange": { body: ExchangeRequest, answer: indexed({ Token: model.AclToken }) },
  "acl.auth-methods.list": { page: model.AuthMethodStub },
  "acl.auth-method.create": stored(model.AuthMethod),
  "acl.auth-method.read": { answer: model.AuthMethod },
  "acl.auth-method.update": stored(model.AuthMethod),
  "acl.auth-method.delete": {},
  "acl.binding-rules.list": { page: model.BindingRuleStub },
  "acl.binding-rule.create": stored(model.BindingRule),
  "acl.binding-rule.read": { answer: model.BindingRule },
  "acl.binding-rule.update": stored(model.BindingRule),
  "acl.binding-rule.delete": {},
  "acl.login": { body: model.LoginRequest, answer: model.AclToken },
  "acl.oidc.begin": { body: model.OidcRequest, answer: { members: { AuthURL: "string" } } },
  "acl.oidc.complete": { body: model.OidcRequest, answer: model.AclToken },
  "openid.keys": { answer: { members: { keys: { list: object } } } },
  "openid.configuration": { answer: answers.openIdConfiguration },

  "operator.scheduler.read": { answer: model.SchedulerConfigurationResponse },
  "operator.scheduler.write": { body: model.SchedulerConfiguration, answer: indexed({ Updated: "boolean" }) },
  "operator.license.read": { emptyStatus: 204 },
  "operator.license.write": "hidden",
  "operator.snapshot": { rawAnswer: ARCHIVE },
  "operator.restore": { rawBody: ARCHIVE },
  "operator.entryTypes": { answer: { members: { NewestEntryType: "integer" } } },
  "operator.upgradeCheck": { answer: answers.upgradeCheck },
  "raft.configuration": { answer: answers.raftConfiguration },
  "raft.configuration.write": "hidden",
  "raft.removePeer": {},
  "raft.transfer": { answer: answers.leadershipTransfer },
  "raft.unknown": "hidden",
  "autopilot.read": { answer: answers.autopilotRules },
  "autopilot.write": { body: SentRules, answer: "boolean" },
  "autopilot.delete": "hidden",
  "autopilot.health": { answer: answers.autopilotHealth },
  "keyring.list": { answer: { list: model.RootKeyMeta } },
  "keyring.export": { answer: { members: { WrappingKeys: { map: "string" }, GossipKeys: texts } } },
  "keyring.rotate": { answer: indexed({ Key: model.RootKeyMeta }) },
  "keyring.remove": { answer: indexed() },
  "replication.status": { answer: model.ReplicationStatus },
  "authority.read": { answer: model.AuthorityView },
  "authority.write": { answer: model.AuthorityView },
  "system.gc": {},
  "system.reconcile": {},

  "agent.self": { answer: object },
  "agent.health": { answer: answers.agentHealth },
  "agent.members": { answer: answers.agentMembers },
  "agent.join": { answer: answers.joined },
  "agent.forceLeave": {},
  "agent.servers": { answer: texts },
  "agent.servers.update": {},
  "agent.access.read": { emptyStatus: 204 },
  "agent.access.write": { emptyStatus: 204 },
  "agent.keyring.list": { answer: answers.gossipKeys },
  "agent.keyring.install": gossipKeyChange,
  "agent.keyring.use": gossipKeyChange,
  "agent.keyring.remove": gossipKeyChange,
  "agent.schedulers": { answer: answers.schedulerWorkers },
  "agent.schedulers.read": { answer: answers.schedulerSettings },
  "agent.schedulers.write": { body: answers.schedulerSettings, answer: answers.schedulerSettings },
  "agent.monitor": { rawAnswer: JSON_OR_TEXT },
  "agent.monitor.export": { rawAnswer: JSON_OR_TEXT },
  "agent.host": { answer: object },
  "agent.profile": { rawAnswer: JSON_OR_TEXT },
  "debug.profile": { rawAnswer: JSON_OR_TEXT },
  "agent.reload": {},
  "metrics.read": { answer: object, rawAnswer: TEXT },
  "status.leader": { answer: "string" },
  "status.peers": { answer: texts },

  "regions.list": { answer: texts },
  "search.prefix": { body: SearchBody, answer: answers.prefixMatches, usesNamespace: true },
  "search.fuzzy": { body: SearchBody, answer: answers.fuzzyMatches, usesNamespace: true },
  "events.stream": {
    rawAnswer: ["application/json"],
    query: { index: { type: "int", help: "begin with the events at this index" } },
  },
  "timelines.list": { page: model.Timeline },
  "timeline.read": { answer: model.Timeline },
  "openapi.read": { answer: object },
  "attention.read": { answer: model.Attention },
  "agent.channel": {},
  "ui.root": "hidden",
  "ui.bare": "hidden",
  "ui.page": "hidden",
  "ui.file": "hidden",
};
