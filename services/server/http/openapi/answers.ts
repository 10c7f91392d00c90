/** Describes the answers that handlers put together without a declared noun. */
import { Action, AgentMember, Job, JobDiff, JobListStub, JobVersionTag, NodeListStub } from "#core/model";
import type { Shape } from "./shapes.ts";

type Members = Readonly<Record<string, Shape>>;

const each = (shape: Shape, ...names: readonly string[]): Members =>
  Object.fromEntries(names.map((name) => [name, shape]));
const queryMeta: Members = { Index: "integer", KnownLeader: "boolean", LastContact: "integer", NextToken: "string" };

export const texts: Shape = { list: "string" };
export const object: Shape = { map: "any" };
export const indexed = (members: Members = {}): Shape => ({ members: { ...members, Index: "integer" } });

export const parsedJob: Shape = {
  anyOf: [{ draft: Job }, { members: { Job: { orNull: { draft: Job } }, Diagnostics: { list: object } } }],
};
export const jobVersions: Shape = {
  members: { Diffs: { orNull: { list: JobDiff } }, Versions: { list: Job }, ...queryMeta },
};
export const jobTag: Shape = { of: JobVersionTag, members: queryMeta };
export const jobActions: Shape = { list: { of: Action, members: each("string", "TaskName", "TaskGroupName") } };
export const count: Shape = { members: { Count: "integer", ...queryMeta } };

const matches = (match: Shape): Shape => ({
  members: { Matches: { map: { orNull: { list: match } } }, Truncations: { map: "boolean" }, ...queryMeta },
});
export const prefixMatches = matches("string");
export const fuzzyMatches = matches({ members: { ID: "string", "Scope?": texts } });

export const nodeMeta: Shape = {
  members: { Dynamic: { map: { orNull: "string" } }, ...each({ map: "string" }, "Meta", "Static") },
};

const healthPart: Shape = { members: { ok: "boolean", message: "string" } };
export const agentHealth: Shape = { members: each(healthPart, "client?", "server?") };
export const agentMembers: Shape = {
  members: { ...each("string", "ServerName", "ServerRegion", "ServerDC"), Members: { list: AgentMember } },
};
export const schedulerSettings: Shape = {
  members: { server_id: "string", num_schedulers: "integer", enabled_schedulers: texts },
};
const worker = { ...each("string", "id", "started", "status", "workload_status"), enabled_schedulers: texts };
export const schedulerWorkers: Shape = { members: { server_id: "string", schedulers: { list: { members: worker } } } };
export const joined: Shape = { members: { num_joined: "integer", ...each("string", "error", "warning") } };
export const gossipKeys: Shape = {
  members: { Messages: { map: "string" }, Keys: { map: "integer" }, NumNodes: "integer" },
};

const raftServer = {
  ...each("string", "ID", "Node", "Address", "RaftProtocol"),
  ...each("boolean", "Leader", "Voter"),
};
export const raftConfiguration = indexed({ Servers: { list: { members: raftServer } } });
export const leadershipTransfer: Shape = {
  members: { ...each({ members: each("string", "Address", "ID") }, "From", "To"), Noop: "boolean", Err: "any" },
};
export const autopilotRules: Shape = {
  members: {
    ...each(
      "boolean",
      "CleanupDeadServers",
      "EnableRedundancyZones",
      "DisableUpgradeMigration",
      "EnableCustomUpgrades",
    ),
    ...each("string", "LastContactThreshold", "ServerStabilizationTime"),
    ...each("integer", "MaxTrailingLogs", "MinQuorum", "CreateIndex", "ModifyIndex"),
  },
};
const serverHealth = {
  ...each("string", "ID", "Name", "Address", "SerfStatus", "Version", "LastContact", "StableSince"),
  ...each("boolean", "Leader", "Voter", "Healthy"),
  ...each("integer", "LastTerm", "LastIndex"),
};
export const autopilotHealth: Shape = {
  members: {
    Healthy: "boolean",
    FailureTolerance: "integer",
    Leader: "string",
    Voters: texts,
    Servers: { list: { members: serverHealth } },
  },
};
export const upgradeCheck: Shape = {
  members: {
    JobsWithoutVaultIdentity: { list: JobListStub },
    OutdatedNodes: { list: NodeListStub },
    VaultTokens: "any",
    ...queryMeta,
  },
};
export const openIdConfiguration: Shape = {
  members: {
    ...each("string", "issuer", "jwks_uri"),
    ...each(texts, "id_token_signing_alg_values_supported", "response_types_supported", "subject_types_supported"),
  },
};
