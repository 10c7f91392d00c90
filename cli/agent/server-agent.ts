import { rmSync } from "node:fs";
import { Callers, uncheckedCaller } from "#core/acl";
import { assert, ok, type Result } from "#core/base";
import type { ClientNode } from "#client/node";
import type { AuditLog } from "#server/audit";
import type { BackupSchedule } from "#server/backup";
import type { HttpServer } from "#server/http";
import type { DiskRelay } from "#server/nodes";
import type { Csi } from "#server/csi";
import type { HostVolumes } from "#server/volumes";
import { openAudit } from "./audit-part.ts";
import { openAutoscaler } from "./autoscaler-part.ts";
import { openBackupSchedule } from "./backup-part.ts";
import { type DataDirectory, serverIdentity } from "./data-directory.ts";
import { type DnsPart, type FindInstances, openDns } from "./dns-part.ts";
import { regionConnector } from "./federation-part.ts";
import { openKeyWrapper, type OpenWrapper } from "./key-wrapper.ts";
import { answerIntroductions, type InnerLink, openInnerLink } from "./inner-link.ts";
import { firstKeyWritten } from "./keyring-part.ts";
import { stopPretenuring } from "./pretenuring.ts";
import { LocalServices } from "./local-services.ts";
import type { AgentOptions } from "./options.ts";
import { openProgressive } from "./progressive-part.ts";
import { openRpc, type RpcPart } from "./rpc-part.ts";
import type { Agent } from "./running-agent.ts";
import { SelfReport } from "./self.ts";
import { apiReader, connectInProcess } from "./server-api.ts";
import { type Machine, openServer, type ServerPart } from "./server-part.ts";
import { openTimelines } from "./timelines-part.ts";
import { openCsi, openVolumes } from "./volumes-part.ts";
import { discoverServers } from "./consul-discovery.ts";
import { startConsul } from "./consul-part.ts";
import { ConsulReaper } from "./consul-reaper.ts";
import { clusterSettings } from "./cluster-settings.ts";

const LEADER_WAIT_MS = 5000;

interface Parts {
  readonly server: ServerPart;
  audit?: AuditLog | undefined;
  readonly consul: Machine["consul"];
  backupSchedule?: BackupSchedule | undefined;
  readonly wrapping: OpenWrapper;
  rpc?: RpcPart;
  http?: HttpServer;
  volumes?: HostVolumes;
  csi?: Csi;
  timelines?: Disposable;
  progressive?: Disposable;
  autoscaler?: Disposable;
  dns?: DnsPart;
  link?: InnerLink;
  client?: ClientNode;
}

/** Starts an agent with a server and, if configured, a client in the same process. */
export async function startServerAgent(
  options: AgentOptions,
  directory: DataDirectory,
  machine: Machine,
): Promise<Result<Agent>> {
  const identity = serverIdentity(directory, machine.random);
  if (!identity.ok) return identity;
  const wrapping = await openKeyWrapper(options.settings, directory.keystore, machine);
  if (!wrapping.ok) return wrapping;
  // The code of the HTTP API is loaded while another thread opens the log.
  const [server] = await Promise.all([
    openServer(options, directory, identity.value, wrapping.value.wrapper, machine),
    import("./http-part.ts"),
  ]);
  if (!server.ok) {
    wrapping.value.close();
    return server;
  }
  const parts: Parts = { server: server.value, wrapping: wrapping.value, consul: machine.consul };
  const started = await startParts(options, directory, parts, machine);
  if (started.ok) stopPretenuring();
  else await closeParts(options, directory, parts);
  return started;
}

async function startParts(
  options: AgentOptions,
  directory: DataDirectory,
  parts: Parts,
  machine: Machine,
): Promise<Result<Agent>> {
  const { server } = parts;
  const audit = await openAudit(options.settings, directory, machine);
  if (!audit.ok) return audit;
  parts.audit = audit.value;
  const schedule = openBackupSchedule(options, server, machine);
  if (!schedule.ok) return schedule;
  parts.backupSchedule = schedule.value;
  const self = new SelfReport(options, { server, client: () => parts.client });
  const rpc = await openRpc(
    options,
    server,
    () => parts.client,
    machine,
    (socket) => parts.http?.connected(socket),
  );
  if (!rpc.ok) return rpc;
  parts.rpc = rpc.value;
  answerIntroductions(server);
  const { httpPorts, HttpServer, RolloutAudit } = await import("./http-part.ts");
  const ports = httpPorts(options, server, rpc.value.streams, () => parts.client, self, machine);
  if (parts.audit) server.auditRolloutsWith(new RolloutAudit(parts.audit, ports));
  parts.volumes = openVolumes(server, ports.clients, machine);
  parts.csi = openCsi(server, ports.clients, machine);
  parts.timelines = openTimelines(options, server, ports.clients, machine);
  const progressive = (parts.progressive = openProgressive(options, server, ports.clients, machine));
  const autoscaler = (parts.autoscaler = openAutoscaler(options, server, ports.clients, machine));
  const connectToSelf = (address: string) => connectInProcess(http, address);
  const http: HttpServer = new HttpServer({
    ...ports,
    connectToSelf,
    connectToRegion: regionConnector(server, connectToSelf),
    progressive,
    autoscaler,
    volumes: parts.volumes,
    csi: parts.csi,
    audit: parts.audit,
  });
  parts.http = http;
  const bound = await http.listen(options.httpAddress, options.ports.http, machine.httpTls);
  if (!bound.ok) return bound;
  const { consensus } = server;
  const dns = await openDns(options, machine, instancesForDns(options, server));
  if (!dns.ok) return dns;
  parts.dns = dns.value;
  consensus.start();
  const joined = await server.membership.start();
  if (!joined.ok) return joined;
  // Wait for the election only if this is the only server. With peers, it could take a long time until they are up.
  if (server.membership.servers().length === 1) await established(server, machine);
  const client = await startClient(options, directory, parts, rpc.value.disks, machine);
  if (!client.ok) return client;
  useConsul(options, machine, server, bound.value);
  return ok({
    httpPort: bound.value,
    directory,
    leave: (hurry, isForGood = false) => leaveAll(options, directory, parts, hurry, isForGood),
  });
}

function useConsul(
  options: AgentOptions,
  machine: Machine,
  { consensus, membership }: ServerPart,
  httpPort: number,
): void {
  const { acceptsPeers } = clusterSettings(options.settings);
  startConsul(options, machine, httpPort, acceptsPeers);
  for (const cluster of machine.consul.clusters.values())
    if (cluster.settings.isConfigured) void new ConsulReaper(cluster, consensus, machine).run();
  if (!acceptsPeers) return;
  void discoverServers(options, machine, {
    role: "server",
    isCutOff: () => consensus.leadership.leader === undefined,
    found: (addresses) => membership.join(addresses),
  });
}

/** Returns the service lookup for DNS. A DNS query carries no token, so it sees what the anonymous policy allows. */
function instancesForDns({ settings }: AgentOptions, { consensus }: ServerPart): FindInstances {
  const [services, callers] = [new LocalServices(), new Callers()];
  let isCurrent = false;
  void consensus.current().then(() => (isCurrent = true));
  return (namespace, service) => {
    // After a start, DNS gives no answers until the state has caught up. Later elections do not interrupt it.
    if (!isCurrent) return undefined;
    const { permissions } = settings.acl?.enabled ? callers.anonymous(consensus.store) : uncheckedCaller;
    const isAllowed =
      permissions.inNamespace(namespace, "read-services") || permissions.inNamespace(namespace, "read-job");
    return isAllowed ? services.instances(consensus.store, namespace, service) : [];
  };
}

async function startClient(
  options: AgentOptions,
  directory: DataDirectory,
  parts: Parts,
  disks: DiskRelay,
  machine: Machine,
): Promise<Result<void>> {
  if (!options.clientEnabled) return ok(undefined);
  const { http } = parts;
  assert(http, "the HTTP server starts before the client");
  // The code of the client is loaded only now, so that the API answers sooner.
  const { openClient } = await import("./client-part.ts");
  const readApi = apiReader(() => connectInProcess(http));
  const ownApi = () => connectInProcess(http, "tasks");
  parts.link = openInnerLink(
    { region: options.region, server: parts.server, disks, client: () => parts.client },
    machine,
  );
  const client = await openClient(options, directory, parts.link.link, { readApi, ownApi }, machine);
  if (!client.ok) return client;
  parts.client = client.value;
  // The leader writes the first root key while the client examines the machine. Wait for the key, so that the node does
  // not register before it exists.
  if (parts.server.consensus.leadership.isEstablished) await firstKeyWritten(parts.server.keyring, machine.timers);
  client.value.start();
  return ok(undefined);
}

/** Waits a limited time for this server to become the leader. Until then, its client would only be told to retry. */
function established(server: ServerPart, { timers }: Machine): Promise<void> {
  return new Promise((resolve) => {
    if (server.consensus.leadership.isEstablished) return resolve();
    const timeout = timers.after(LEADER_WAIT_MS, resolve);
    server.consensus.onLeadership(({ isEstablished }) => {
      if (!isEstablished) return;
      timeout.cancel();
      resolve();
    });
  });
}

async function leaveAll(
  options: AgentOptions,
  directory: DataDirectory,
  parts: Parts,
  hurry: AbortSignal,
  isForGood: boolean,
): Promise<Result<void>> {
  const left = parts.client
    ? await parts.client.leave((await import("./client-part.ts")).leaveOptions(options, hurry))
    : ok(undefined);
  if (!parts.client) await parts.consul.close();
  await parts.server.membership.leave(isForGood);
  await closeParts(options, directory, parts);
  return left;
}

async function closeParts(options: AgentOptions, directory: DataDirectory, parts: Parts): Promise<void> {
  parts.link?.close();
  await parts.dns?.close();
  parts.volumes?.close();
  parts.csi?.lead(false);
  parts.timelines?.[Symbol.dispose]();
  parts.progressive?.[Symbol.dispose]();
  parts.autoscaler?.[Symbol.dispose]();
  parts.rpc?.close();
  await parts.http?.close();
  await parts.server.close();
  parts.backupSchedule?.lead(false);
  await parts.audit?.close();
  parts.wrapping.close();
  if (!options.isDev || options.dataDir !== "") return;
  // A CSI volume is still mounted if its plugin has ended first. Removing the folder must never reach its data.
  if (parts.client && !(await (await import("#client/csi")).unmountBelow(directory.root)).ok) return;
  rmSync(directory.root, { recursive: true, force: true });
}
