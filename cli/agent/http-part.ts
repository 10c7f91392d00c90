import { NamespaceIndexes } from "#core/acl";
import { CallerQuota } from "#core/api";
import { err, noLeader, ok, type Result, type Timers } from "#core/base";
import { EventBroker } from "#core/events";
import { isSilent } from "#core/model";
import { answerRequest, type ClientNode } from "#client/node";
import type { Consensus } from "#server/consensus";
import { type ClientsPort, type HttpPorts, listLengthQuota, Wakeups, YieldQueue } from "#server/http";
import { describeStall } from "#server/leader";
import type { NodeStreams } from "#server/rpc";
import { RequestMeter } from "#server/telemetry";
import { openDiagnosis } from "./diagnosis-part.ts";
import { slices } from "./machine.ts";
import type { AgentOptions } from "./options.ts";
import type { SelfReport } from "./self.ts";
import type { Machine, ServerPart } from "./server-part.ts";
import { uiPorts } from "./ui-files.ts";

export { HttpServer, RolloutAudit } from "#server/http";

const RECONNECT_MS = 5000;
const POLL_MS = 50;

/** Connects the HTTP API to the parts of this agent. */
export function httpPorts(
  options: AgentOptions,
  server: ServerPart,
  streams: NodeStreams,
  client: () => ClientNode | undefined,
  self: SelfReport,
  machine: Machine,
): Omit<HttpPorts, "volumes" | "csi" | "connectToRegion" | "connectToSelf" | "progressive" | "autoscaler"> {
  const { consensus, jobs, deployments, nodeChanges, nodePools } = server;
  return {
    state: statePort(server, machine),
    route: server.route,
    observer: new RequestMeter(machine.telemetry, server.leader.traceLinks, machine.logger.child("http")),
    jobs,
    regionalJobs: server.regionalJobs,
    rollouts: server.rollouts,
    admissionPolicies: server.admissionPolicies,
    backups: server.backups,
    isTemporary: options.isDev && options.dataDir === "",
    keyring: server.keyring,
    membership: server.membership,
    sharedRules: server.sharedRules,
    mesh: server.mesh,
    overviews: server.overviews,
    signIn: server.signIn,
    identities: server.identities,
    deployments,
    nodes: nodeChanges,
    nodePools,
    namespaces: server.namespaces,
    quotas: server.quotas,
    tokens: server.tokens,
    variables: server.variables,
    maintenance: server.maintenance,
    schedulers: server.leader.schedulers,
    services: server.services,
    clients: clientsPort(server, streams, client, machine.timers),
    diagnosis: openDiagnosis(server, machine.diagnose),
    agent: {
      self: () => self.self(),
      members: () => self.members(),
      metrics: machine.readMetrics,
      health: () => healthOf(server, client()),
      regions: () => server.regions.names(),
      leaderAddress: () => server.membership.leaderAddress(),
      peerAddresses: () => server.membership.servers().map(({ address }) => address),
      expiringCertificate: () => (machine.rpcTls ?? machine.httpTls)?.expiringCertificate(),
      datacenter: options.datacenter,
      serverName: `${options.nodeName}.${options.region}`,
    },
    collectGarbage: () => collectGarbage(server),
    timers: machine.timers,
    region: options.region,
    logger: machine.logger.child("http"),
    hostNames: options.hostNames,
    connectionsPerAddress: options.connectionsPerAddress,
    ...readerPorts(options),
    aclEnabled: options.settings.acl?.enabled ?? false,
    allowsDebugging: options.allowsDebugging,
    clock: machine.clock,
    events: eventBroker(options, consensus, machine),
    search: options.settings.server?.search ?? {},
    namespaceIndexes: namespaceIndexes(options, consensus),
    responseHeaders: options.settings.http_api_response_headers ?? {},
    ...uiPorts(options),
    report: (reason) =>
      machine.logger.log("error", reason.message, { stack: (reason.cause as Error | undefined)?.stack }),
  };
}

/** Creates the quotas and queues that all readers of the state share. */
function readerPorts(options: AgentOptions): Pick<HttpPorts, "parked" | "listLengths" | "yieldQueue" | "wakeups"> {
  return {
    parked: new CallerQuota(parkedPerAddress(options.connectionsPerAddress)),
    listLengths: listLengthQuota(),
    yieldQueue: new YieldQueue(slices.add),
    wakeups: new Wakeups(),
  };
}

function statePort({ consensus, watches }: ServerPart, machine: Machine): HttpPorts["state"] {
  return {
    store: () => consensus.store,
    watches,
    current: (limitMs) => current(consensus, machine.timers, limitMs),
    contact: () => ({
      knownLeader: consensus.leadership.leader !== undefined,
      lastContactMs: consensus.lastContactMs,
    }),
  };
}

function eventBroker(
  { settings: { server = {} } }: AgentOptions,
  consensus: Consensus,
  { clock }: Machine,
): EventBroker | undefined {
  if (server.enable_event_broker === false) return undefined;
  const broker = new EventBroker(clock, Math.max(0, server.event_buffer_size ?? 100));
  consensus.onApplied((changes) => broker.changed(changes, consensus.store));
  consensus.onRestored(() => broker.stateReplaced());
  // End the streams when this server loses leadership. It may be cut off from the others, and would then miss both new
  // events and the deletion of a subscriber's token.
  let wasLeader = false;
  consensus.onLeadership(({ isLeader }) => {
    if (wasLeader && !isLeader) broker.endStreams("this server is no longer the leader");
    wasLeader = isLeader;
  });
  return broker;
}

function namespaceIndexes({ settings }: AgentOptions, consensus: Consensus): NamespaceIndexes {
  const indexes = new NamespaceIndexes();
  if (settings.acl?.enabled) consensus.onApplied((changes) => indexes.changed(changes, consensus.store));
  return indexes;
}

function current(consensus: Consensus, timers: Timers, limitMs: number): Promise<Result<void>> {
  return new Promise((resolve) => {
    const message = "the server is starting: it is still reading its log, or has found no leader yet";
    const late = err("unavailable", message, {
      hint: "try again in a few seconds; if this lasts, start a majority of the servers that `drover operator api /v1/status/peers` lists, and read the agent's log",
    });
    const timeout = timers.after(limitMs, () => resolve(late));
    void consensus.current().then(() => {
      timeout.cancel();
      resolve(ok(undefined));
    });
  });
}

/**
 * The maximum number of blocking queries that one remote address may have open. A quarter of its connections stays free
 * for other requests.
 */
function parkedPerAddress(connections: number): number {
  return connections === 0 ? Number.POSITIVE_INFINITY : Math.ceil(connections * 0.75);
}

export function healthOf(server: ServerPart, client: ClientNode | undefined): ReturnType<HttpPorts["agent"]["health"]> {
  const { leadership, writeWaitMs } = server.consensus;
  const trouble = leadership.leader === undefined ? noLeader.failure.message : describeStall(writeWaitMs);
  const part = { ok: trouble === undefined, message: trouble ?? "ok" };
  return client ? { server: part, client: { ok: true, message: "ok" } } : { server: part };
}

/** Returns the port through which the API sends requests to nodes, either in this process or over RPC. */
export function clientsPort(
  server: ServerPart,
  streams: NodeStreams,
  client: () => ClientNode | undefined,
  timers: Timers,
): ClientsPort {
  const ownNodeId = (): string | undefined => client()?.node.id;
  // A silent node does not count as connected, although its connection may take a while longer to break.
  const isAway = (nodeId: string): boolean => isSilent(server.consensus.store.nodes.get(nodeId)?.status ?? "ready");
  const isConnected = (nodeId: string): boolean => ownNodeId() === nodeId || (streams.holds(nodeId) && !isAway(nodeId));
  return {
    ownNodeId,
    isConnected,
    async ask(nodeId, nodeRequest, signal) {
      // Status commands can omit resource usage, and `job logs` retries, so neither waits for a node to reconnect.
      const waitMs = nodeRequest.usage || nodeRequest.hostStats || nodeRequest.logPages ? 0 : RECONNECT_MS;
      if (!(await isTrueWithin(waitMs, () => isConnected(nodeId), timers, signal))) return notConnected(server, nodeId);
      const own = client();
      return own?.node.id === nodeId
        ? answerRequest(own, nodeRequest, signal)
        : streams.ask(nodeId, nodeRequest, signal);
    },
  };
}

/**
 * Waits until `look` returns true, but no longer than `limitMs`. After a restart of the server, its nodes need a moment
 * to connect again.
 */
async function isTrueWithin(
  limitMs: number,
  look: () => boolean,
  timers: Timers,
  signal: AbortSignal,
): Promise<boolean> {
  for (let waitedMs = 0; !look(); waitedMs += POLL_MS) {
    if (waitedMs >= limitMs || signal.aborted) return false;
    await new Promise<void>((resolve) => void timers.after(POLL_MS, resolve));
  }
  return true;
}

function notConnected({ consensus }: ServerPart, nodeId: string): Result<never> {
  const name = consensus.store.nodes.get(nodeId)?.name ?? nodeId;
  return err("unavailable", `node ${JSON.stringify(name)} is not connected`, {
    hint: `see \`drover node status ${nodeId.slice(0, 8)}\`, and whether its agent runs and reaches this server`,
  });
}

/** Removes everything that is no longer needed, regardless of its age. Rollout records are collected after jobs. */
async function collectGarbage({ tokens, leader, rollouts }: ServerPart): ReturnType<HttpPorts["collectGarbage"]> {
  const collected = await tokens.collector.collect(0);
  const reaped = collected.ok ? await leader.collectGarbage() : collected;
  return reaped.ok ? rollouts.collect(0) : reaped;
}
