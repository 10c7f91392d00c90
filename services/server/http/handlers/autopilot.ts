import { err, ok, type Result } from "#core/base";
import type { ClusterHealth } from "#core/membership";
import type { AutopilotConfiguration } from "#core/model";
import { bool, int, struct, text as textField } from "#core/schema";
import { formatDuration, parseDuration } from "#core/values";
import type { HttpPorts } from "../ports.ts";
import { failed, json, text } from "../reply.ts";
import { decodeBody } from "../request.ts";
import type { Handler, Handlers } from "./handler.ts";

export const SentRules = struct("AutopilotRequest", {
  cleanupDeadServers: bool(1),
  lastContactThreshold: textField(2),
  maxTrailingLogs: int(3),
  minQuorum: int(4),
  serverStabilizationTime: textField(5),
  enableRedundancyZones: bool(6),
  enableCustomUpgrades: bool(7),
});

const read: Handler = (_, { membership }) => {
  const { rules } = membership.autopilot;
  const body = {
    CleanupDeadServers: rules.cleanupDeadServers,
    LastContactThreshold: formatDuration(rules.lastContactThresholdNs),
    MaxTrailingLogs: rules.maxTrailingLogs,
    MinQuorum: rules.minQuorum,
    ServerStabilizationTime: formatDuration(rules.serverStabilizationTimeNs),
    EnableRedundancyZones: false,
    DisableUpgradeMigration: false,
    EnableCustomUpgrades: false,
    CreateIndex: rules.createIndex,
    ModifyIndex: rules.modifyIndex,
  };
  return json(JSON.stringify(body));
};

const write: Handler = async (request, { membership }) => {
  const rules = readRules(request.body);
  if (!rules.ok) return text(`Error parsing autopilot config: ${rules.failure.message}`, 400);
  const cas = request.query("cas") ?? "";
  if (!/^\d{0,15}$/.test(cas))
    return text(`Error parsing cas value: strconv.ParseUint: parsing ${JSON.stringify(cas)}: invalid syntax`, 400);
  const written = await membership.autopilot.configure(rules.value, cas === "" ? null : Number(cas));
  return written.ok || written.failure.code === "conflict" ? json(String(written.ok)) : failed(written.failure);
};

function readRules(body: string): Result<AutopilotConfiguration> {
  const sent = decodeBody(SentRules, body);
  if (!sent.ok) return sent;
  const { cleanupDeadServers, maxTrailingLogs, minQuorum, ...others } = sent.value;
  if (others.enableRedundancyZones || others.enableCustomUpgrades)
    return err("not_built", "this version supports neither redundancy zones nor custom upgrades");
  const lastContactThresholdNs = parseDuration(others.lastContactThreshold || "0");
  if (typeof lastContactThresholdNs === "string") return invalidDuration(others.lastContactThreshold);
  const serverStabilizationTimeNs = parseDuration(others.serverStabilizationTime || "0");
  if (typeof serverStabilizationTimeNs === "string") return invalidDuration(others.serverStabilizationTime);
  const numbers = { lastContactThresholdNs, serverStabilizationTimeNs, maxTrailingLogs, minQuorum };
  if (Object.values(numbers).some((value) => value < 0)) return err("bad_request", "no value may be negative");
  return ok({ ...numbers, cleanupDeadServers, createIndex: 0, modifyIndex: 0 });
}

function invalidDuration(sent: string): Result<never> {
  return err("bad_request", `time: invalid duration ${JSON.stringify(sent)}`);
}

const health: Handler = (_, ports) => {
  const found = ports.membership.autopilot.health();
  if (!found.ok) return failed(found.failure);
  const { isHealthy, failureTolerance, servers } = found.value;
  const body = {
    Healthy: isHealthy,
    FailureTolerance: failureTolerance,
    Leader: ports.membership.leaderId,
    Voters: servers.filter(({ isVoter }) => isVoter).map(({ id }) => id),
    Servers: servers.map((server) => serverBody(server, ports)),
  };
  return { kind: "json", json: JSON.stringify(body), status: isHealthy ? 200 : 429 };
};

function serverBody(server: ClusterHealth["servers"][number], { membership, clock }: HttpPorts): object {
  const member = membership.memberOf(server.id);
  return {
    ID: server.id,
    Name: member?.name ?? "(unknown)",
    Address: membership.addressOf(server.id),
    SerfStatus: server.gossip,
    Version: member?.tags["build"] ?? "",
    Leader: server.isLeader,
    Voter: server.isVoter,
    Healthy: server.isHealthy,
    LastContact: formatDuration(Math.round(server.lastContactMs) * 1_000_000),
    LastTerm: server.report?.lastTerm ?? 0,
    LastIndex: server.report?.lastIndex ?? 0,
    StableSince: new Date(clock.nowMs() - server.stableForMs).toISOString().replace(/\.\d+/, ""),
  };
}

export const autopilotHandlers = {
  "autopilot.read": read,
  "autopilot.write": write,
  "autopilot.delete": () => text("Invalid method", 404),
  "autopilot.health": health,
} satisfies Partial<Handlers>;
